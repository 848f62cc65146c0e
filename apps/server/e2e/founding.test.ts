import { cp, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { Fleet, freePorts, getIfUp, Server, type TemporaryFolder, temporaryFolder, until } from '@flotilla/fleet';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { connect } from './harness/client.js';
import { run } from './harness/program.js';

let folder: TemporaryFolder;
beforeAll(async () => {
  folder = await temporaryFolder();
});
afterAll(async () => {
  await folder?.[Symbol.asyncDispose]();
});

describe('servers whose disks are missing', () => {
  let servers: Fleet;
  let clusterId: string | null;
  beforeEach(async () => {
    servers = await Fleet.start(join(folder.path, 'cluster'), { groups: 1 });
    clusterId = (await servers.settled())[0]?.clusterId ?? null;
    await using connected = await connect(servers.endpoints);
    await connected.client.put('kept', 'yes');
  });
  afterEach(async () => {
    await servers?.[Symbol.asyncDispose]();
  });

  const expectKept = async (): Promise<void> => {
    const ids = (await servers.statuses()).map((status) => status.clusterId);
    expect(ids).toEqual([clusterId, clusterId, clusterId]);
    for (const endpoint of servers.endpoints) {
      await using connected = await connect([endpoint]);
      expect((await connected.client.get('kept'))?.text()).toBe('yes');
    }
  };

  test('do not bootstrap a second cluster if existingCluster is set', async () => {
    for (const server of servers.list) await server.stop();
    for (const { data } of servers.list) await rename(data, `${data}.away`);
    const flags = { existingCluster: true, joinRetryMaxAttempts: 1, joinRetryMaxBackoffMs: 100 };
    for (const server of servers.list) server.start(flags);
    const ends = await Promise.all(servers.list.map(async (server) => await server.process.ended));
    expect(ends.map(({ code }) => code)).toEqual([4, 4, 4]);
    for (const { data } of servers.list) {
      await rm(data, { recursive: true });
      await rename(`${data}.away`, data);
    }
    const defaults = { existingCluster: false, joinRetryMaxAttempts: undefined, joinRetryMaxBackoffMs: undefined };
    for (const server of servers.list) server.start(defaults);
    await servers.settled();
    await expectKept();
  });

  test('are all moved to another disk, and go on', async () => {
    for (const server of servers.list) await server.stop();
    for (const { data } of servers.list) {
      await rename(data, `${data}.away`);
      await cp(`${data}.away`, data, { recursive: true });
    }
    const [first, ...others] = servers.list as [Server, ...Server[]];
    for (const server of others) server.start();
    await others[0]?.logs('storage.copied');
    first.start();
    await servers.settled();
    await expectKept();
  });

  test('are not recovered while a majority answers', async () => {
    const [first, second] = servers.list as [Server, Server];
    for (const server of [first, second]) await server.stop();
    const { stderr } = await run(['recover', '--data-folder', first.data, '--yes', '--json']);
    expect(JSON.parse(stderr)).toMatchObject({ code: 'UnsafeMembershipChange' });
    for (const server of [first, second]) server.start();
    await servers.settled();
    await expectKept();
  });

  test('report that they wait for the others and then join them, even the smallest seed', async () => {
    // The smallest seed is the one that would bootstrap a cluster.
    const [first, ...others] = servers.list.toSorted((one, other) => (one.listen < other.listen ? -1 : 1)) as [
      Server,
      ...Server[],
    ];
    for (const server of servers.list) await server.stop();
    await rm(first.data, { recursive: true });
    first.start();
    const reason = /no answer from ws:/;
    const { text } = await until('the first seed says what it waits for', async () => {
      const answer = await getIfUp(`${first.http}/readyz?verbose`);
      return answer !== undefined && reason.test(answer.text) && answer;
    });
    expect(text).toMatch(reason);
    expect(await first.status()).toMatchObject({ clusterId: null, lifecycleDetail: expect.stringMatching(reason) });
    await first.logs('founding.waiting');
    expect(first.process.stderr).toMatch(/warn +founding\.waiting/);
    for (const server of others) server.start();
    for (const server of servers.list) await server.ready();
    await expectKept();
  });
});

test.each([
  ['a host name', (port: number) => `ws://localhost:${port}`],
  ['upper case and a slash', (port: number) => `WS://127.0.0.1:${port}/`],
])('a server recognises itself among the seeds by %s', async (name, seed) => {
  const ports = await freePorts(2);
  const server = new Server({ folder: join(folder.path, name), ports, settings: { numGroups: 1 }, runtime: 'node' });
  server.start({ seeds: [seed(ports[0] ?? 0)], founders: 1 });
  try {
    await server.ready();
  } finally {
    await server.kill();
  }
});
