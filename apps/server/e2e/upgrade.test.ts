import { join } from 'node:path';
import { CLUSTER_LEVEL } from '@flotilla/cluster';
import { Fleet, program, temporaryFolder, until } from '@flotilla/fleet';
import { expect, test } from 'vitest';
import { connect } from './harness/client.js';
import { CountingLoad } from './harness/counters.js';
import { run } from './harness/program.js';
import { buildRelease, hasLastRelease, LAST_RELEASE } from './harness/releases.js';
import { step } from './harness/step.js';

test('a cluster of the last release upgrades under load, goes back, and upgrades for good', async (context) => {
  context.skip(!hasLastRelease(), 'the history of this clone lacks the release');
  await using folder = await temporaryFolder();
  const earlier = await buildRelease(join(folder.path, 'release'));
  await using servers = await Fleet.start(join(folder.path, 'cluster'), {
    groups: 3,
    program: earlier,
    runtimes: ['node'],
  });
  await using connected = await connect(servers.endpoints);
  await using load = new CountingLoad(connected.client, 'upgrade', 16);

  const restarted = async (place: number, release: string, maxClusterLevel?: number): Promise<void> => {
    const server = servers.at(place);
    expect(await server.stop()).toMatchObject({ code: 0 });
    server.program = release;
    server.start({ maxClusterLevel });
    await servers.settled();
    await load.goesOn();
  };
  const levels = async () => (await servers.statuses()).map((status) => status.clusterLevel);
  const on = { command: process.execPath, args: [earlier] };
  const endpoints = `--endpoints=${servers.endpoints.join(',')}`;
  const earlierCommandsWork = async (greeting: string): Promise<void> => {
    expect(await run(['kv', 'put', 'greeting', greeting, endpoints], { on })).toMatchObject({ code: 0 });
    expect(await run(['kv', 'get', 'greeting', endpoints], { on })).toMatchObject({ code: 0, stdout: `${greeting}\n` });
    expect(await run(['status', endpoints], { on })).toMatchObject({ code: 0 });
  };

  await step('the last release restores a backup that this one has made of its servers', async () => {
    const backup = join(folder.path, 'backup');
    expect(await run(['backup', backup, endpoints])).toMatchObject({ code: 0 });
    expect(await run(['restore', backup, `--data-folder=${backup}-copy`], { on })).toMatchObject({ code: 0 });
  });

  await step('all servers are upgraded while one holds the level, and all go back', async () => {
    await restarted(1, program, LAST_RELEASE.level);
    await restarted(2, program);
    await earlierCommandsWork('mixed');
    await restarted(3, program);
    expect(await levels()).toEqual(Array(3).fill(LAST_RELEASE.level));
    for (const place of [3, 2, 1]) await restarted(place, earlier);
  });

  await step('the level rises after the last server, and no write was lost or applied twice', async () => {
    for (const place of [1, 2]) await restarted(place, program);
    expect(await levels(), 'the last server holds the level back').toEqual(Array(3).fill(LAST_RELEASE.level));
    await restarted(3, program);
    await until('all have the newest level', async () => (await levels()).every((level) => level === CLUSTER_LEVEL));
    await load.goesOn();
    await using fresh = await connect(servers.endpoints);
    await load.verify(fresh.client);
    expect((await fresh.client.get('greeting'))?.text()).toBe('mixed');
    await earlierCommandsWork('upgraded');
  });
});
