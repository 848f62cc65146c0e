import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { connect } from './harness/client.js';
import { run, start, temporaryFolder } from './harness/program.js';
import { Servers } from './harness/servers.js';
import { leaderOf } from './harness/status.js';
import { until } from './harness/until.js';

const GROUPS = 2;
const LACKS_QUORUM = /group \d has no leader: 1 of 3 voters reachable, 2 needed/;

// Each test goes on with the cluster that the one before it left.
describe('clients of a cluster in trouble', () => {
  let folder: Awaited<ReturnType<typeof temporaryFolder>>;
  let servers: Servers;

  beforeAll(async () => {
    folder = await temporaryFolder();
    servers = await Servers.start(join(folder.path, 'cluster'), { groups: GROUPS });
  });
  afterAll(async () => {
    await servers?.[Symbol.asyncDispose]();
    await folder?.[Symbol.asyncDispose]();
  });

  test('a frozen server: writes and watches go on at others', async () => {
    await using connected = await connect(servers.endpoints);
    const { client } = connected;
    const { group } = await client.put('frozen', '0');
    const watch = client.watch('frozen');
    await watch.started;
    const events = watch.events()[Symbol.asyncIterator]();
    const leader = await servers.byId(leaderOf(await servers.statuses(), group)?.status.id ?? 0);
    leader.running.child.kill('SIGSTOP');
    try {
      await client.put('frozen', '1');
      expect((await events.next()).value?.kv.text()).toBe('1');
      expect(watch.connected).toBe(true);
    } finally {
      leader.running.child.kill('SIGCONT');
    }
    await servers.settled();
  });

  test('endpoints of two clusters are refused by an error that names both', async () => {
    await using other = await Servers.start(join(folder.path, 'other'), { count: 1, groups: 1 });
    const endpoints = [...servers.endpoints, ...other.endpoints].join(',');
    const [ours, theirs] = [await servers.list[0]?.status(), await other.list[0]?.status()];
    for (const args of [['status'], ['kv', 'get', 'a']]) {
      const { code, stderr } = await run([...args, '--endpoints', endpoints]);
      expect([code, stderr]).toEqual([6, expect.stringContaining('WrongCluster')]);
      expect(stderr).toContain(ours?.clusterId);
      expect(stderr).toContain(theirs?.clusterId);
    }
  });

  test('without a quorum commands say what is missing while they wait, keep to their time, and end with code 4', async () => {
    await servers.caughtUp();
    const [survivor, ...others] = servers.list;
    await Promise.all(others.map(async (server) => await server.kill()));
    const endpoints = survivor?.listen ?? '';
    await until('the quorum is missed', async () => {
      const { stderr } = await run(['kv', 'put', 'a', 'b', '--timeout-ms', '1000', '--endpoints', endpoints]);
      return LACKS_QUORUM.test(stderr);
    });
    const waiting = start(['kv', 'put', 'a', 'b', '--timeout-ms', '60000', '--endpoints', endpoints]);
    await until('it says what it waits for', () => LACKS_QUORUM.test(waiting.stderr));
    expect(waiting.isRunning).toBe(true);
    await waiting.end('SIGKILL');
    for (const args of [
      ['kv', 'put', 'a', 'b'],
      ['members', 'remove', '3'],
      ['members', 'add'],
      ['transfer', '1', '1'],
    ]) {
      const attempt = () => run([...args, '--timeout-ms', '1500', '--endpoints', endpoints]);
      const first = await attempt();
      // On a busy machine, an attempt can be in flight at the deadline. Its outcome is then unknown, which is code 5.
      const { code, stderr } = first.code === 5 ? await attempt() : first;
      expect([args.join(' '), code, stderr]).toEqual([args.join(' '), 4, expect.stringMatching(LACKS_QUORUM)]);
    }
    for (const args of [
      ['status'],
      ['groups'],
      ['members', 'list'],
      ['kv', 'get', 'frozen', '--consistency', 'stale'],
    ]) {
      const { code } = await run([...args, '--endpoints', endpoints]);
      expect([args.join(' '), code]).toEqual([args.join(' '), 0]);
    }
  });
});
