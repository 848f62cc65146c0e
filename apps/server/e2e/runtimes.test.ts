import { join } from 'node:path';
import { freePorts, Server, temporaryFolder } from '@flotilla/fleet';
import { expect, test } from 'vitest';
import { connect, pipelined } from './harness/client.js';
import { step } from './harness/step.js';

test('Node and Deno take turns on one data folder', async () => {
  await using folder = await temporaryFolder();
  const own = join(folder.path, 'node-1');
  // A server opens its HTTP port before its data folder, so each needs its own.
  const [peers = 0, http = 0, otherHttp = 0] = await freePorts(3);
  const settings = { numGroups: 2, compactionEntries: 50, founders: 1, seeds: [`ws://127.0.0.1:${peers}`] };
  await using onNode = new Server({ folder: own, ports: [peers, http], settings, runtime: 'node' });
  await using onDeno = new Server({ folder: own, ports: [peers, otherHttp], settings, runtime: 'deno' });

  const write = async (name: string, count: number): Promise<void> => {
    await using connected = await connect([onNode.listen]);
    await pipelined(count, 32, async (place) => {
      await connected.client.put(`${name}/${place}`, String(place));
    });
  };
  const count = async (name: string): Promise<number> => {
    await using connected = await connect([onNode.listen]);
    return (await connected.client.range({ prefix: `${name}/` }, { countOnly: true })).count;
  };

  await step('a server on Deno continues from the log and snapshots written on Node', async () => {
    onNode.start();
    await onNode.ready();
    const { id, clusterId, incarnation } = await onNode.status();
    await write('on-node', 150);
    expect(await onNode.stop()).toMatchObject({ code: 0 });
    onDeno.start();
    await onDeno.ready();
    expect(await onDeno.status()).toMatchObject({ id, clusterId, incarnation });
    expect(await count('on-node')).toBe(150);
  });

  await step('while one server holds the folder, the other is refused with the holder’s pid', async () => {
    const refused = await onNode.start({ startWaitMs: 0 }).ended;
    expect(refused).toMatchObject({ code: 7 });
    expect(refused.stderr).toMatch(new RegExp(`StorageLocked: .*in use by process ${onDeno.process.pid}\\.`));
    await write('on-deno', 150);
    await onDeno.kill();
    onNode.start();
    await onNode.ready();
    const vice = await onDeno.start({ startWaitMs: 0 }).ended;
    expect(vice).toMatchObject({ code: 7 });
    expect(vice.stderr).toMatch(new RegExp(`StorageLocked: .*in use by process ${onNode.process.pid}\\b`));
  });

  await step('a server on Node has every write that the killed server on Deno acknowledged', async () => {
    expect(await count('on-deno')).toBe(150);
    expect(await count('on-node')).toBe(150);
    expect(await onNode.stop()).toMatchObject({ code: 0 });
  });
});
