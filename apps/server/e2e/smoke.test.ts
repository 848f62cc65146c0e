import { Fleet, temporaryFolder } from '@flotilla/fleet';
import { expect, test } from 'vitest';
import { connect } from './harness/client.js';

test('three real servers keep their data through kill -9 of the leader, and of all three', async () => {
  await using folder = await temporaryFolder();
  await using servers = await Fleet.start(folder.path, { groups: 1, runtimes: ['node'] });
  await using connected = await connect(servers.endpoints);
  const { client } = connected;
  const { group } = await client.put('first', 'written by three');

  const leader = await servers.leaderOf(group);
  await leader.kill();
  expect((await client.get('first'))?.text()).toBe('written by three');
  await client.put('second', 'written by two');
  leader.start();
  await servers.settled();
  await servers.caughtUp();

  await Promise.all(servers.list.map(async (server) => await server.kill()));
  await Promise.all(servers.list.map(async (server) => server.start()));
  await servers.settled();
  expect((await client.get('first'))?.text()).toBe('written by three');
  expect((await client.get('second'))?.text()).toBe('written by two');
});
