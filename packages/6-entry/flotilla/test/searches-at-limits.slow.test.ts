import { FlotillaClient } from '@flotilla/client';
import { freePort, temporaryFolder } from '@flotilla/fleet';
import { expect, test } from 'vitest';
import { defineMachine, replicate } from '../src/index.js';
import { LocalCluster, VirtualWorld } from '../src/testing.js';
import { createTokenKey, signToken } from '../src/tokens.js';

const machine = defineMachine({
  initial: () => ({ text: '' }),
  commands: { set: (state, text: string) => void (state.text = text) },
  indexes: { byText: ({ text }) => text },
});

test('a quiet list of keys that is one watch short fails, and does not poll for ever', async () => {
  const world = new VirtualWorld({ seed: 1 });
  const runtime = world.createRuntime();
  const { privateKey, publicKey } = await createTokenKey();
  const grants = [{ machine: 'default', index: 'byText' }];
  const token = await signToken(privateKey, { subject: 'ada', grants, limits: { watches: 1 }, runtime });
  const follow = async (): Promise<void> => {
    await using cluster = await LocalCluster.start({ runtime, nodes: 1, machine, config: { numGroups: 1 } });
    await cluster.client.admin.tokens.addKey(publicKey);
    await cluster.of('a').set('text');
    await cluster.machine().find('byText').page();
    const transports = [cluster.network.transport('page', { runtime })];
    const endpoints = cluster.node('n1').status().addresses;
    await using client = await FlotillaClient.connect({ token, endpoints, transports, runtime });
    for await (const { items } of client.machine().find('byText').follow()) expect(items).toEqual(['a']);
  };
  await expect(world.settle(follow(), { deadlineMs: 200_000 })).rejects.toMatchObject({ code: 'Overloaded' });
});

test('imported instances get their entries while the quota is nearly full', async () => {
  await using folder = await temporaryFolder();
  const listen = `ws://127.0.0.1:${await freePort()}`;
  await using member = await replicate({ machine, listen, folder: folder.path, numGroups: 1, quotaBytes: 8 << 20 });
  const db = await member.client();
  await member.of('model').set('text');
  await member.find('byText').page();
  let exported = '';
  for await (const lines of db.exportLines({ prefix: '_machine/{model}' })) exported += lines;
  const head = exported.split('\n').find((line) => line.includes('{model}"'))!;
  // A new index pauses at 90 %.
  for (let at = 0; at < 77; at++) await db.put(`filler/${at}`, new Uint8Array(100_000));
  await db.importLines(head.replace('{model}', '{imported}'));
  expect((await member.find('byText').page()).items).toEqual(['imported', 'model']);
});
