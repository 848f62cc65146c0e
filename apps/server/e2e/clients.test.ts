import { join } from 'node:path';
import { Fleet, temporaryFolder, type TemporaryFolder, until } from '@flotilla/fleet';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { connect } from './harness/client.js';
import { run, start } from './harness/program.js';

const GROUPS = 2;
const LACKS_QUORUM = /group \d has no leader: 1 of 3 voters reachable, 2 needed/;

describe('clients of a cluster with failures', () => {
  let folder: TemporaryFolder;
  let servers: Fleet;

  beforeAll(async () => {
    folder = await temporaryFolder();
    servers = await Fleet.start(join(folder.path, 'cluster'), { groups: GROUPS });
  });
  afterAll(async () => {
    await servers?.[Symbol.asyncDispose]();
    await folder?.[Symbol.asyncDispose]();
  });

  test('writes and watches fail over from a frozen server', async () => {
    await using connected = await connect(servers.endpoints);
    const { client } = connected;
    const { group } = await client.put('frozen', '0');
    const watch = client.watch('frozen');
    await watch.started;
    const events = watch.events()[Symbol.asyncIterator]();
    const leader = await servers.leaderOf(group);
    leader.pause();
    try {
      await client.put('frozen', '1');
      expect((await events.next()).value?.kv.text()).toBe('1');
      expect(watch.connected).toBe(true);
    } finally {
      leader.resume();
    }
    await servers.settled();
  });

  test('endpoints of two clusters are refused by an error that names both', async () => {
    await using other = await Fleet.start(join(folder.path, 'other'), { count: 1, groups: 1 });
    const endpoints = [...servers.endpoints, ...other.endpoints].join(',');
    const [ours, theirs] = [await servers.list[0]?.status(), await other.list[0]?.status()];
    for (const args of [['status'], ['kv', 'get', 'a']]) {
      // A client waits only 250 ms for the other endpoints after the first has answered.
      const { code, stderr } = await until('both clusters answer in time', async () => {
        const ran = await run([...args, '--endpoints', endpoints]);
        return ran.code !== 0 && ran.code !== 3 && ran;
      });
      expect([code, stderr]).toEqual([6, expect.stringContaining('WrongCluster')]);
      expect(stderr).toContain(ours?.clusterId);
      expect(stderr).toContain(theirs?.clusterId);
    }
  });

  test('without a quorum, commands say what they wait for, respect their timeout, and exit with code 4', async () => {
    await using broken = await Fleet.start(join(folder.path, 'broken'), { groups: GROUPS });
    {
      await using connected = await connect(broken.endpoints);
      await connected.client.put('kept', 'yes');
    }
    await broken.caughtUp();
    await Promise.all([broken.at(2).kill(), broken.at(3).kill()]);
    const endpoints = broken.at(1).listen;
    await until('the survivor has lost its peers and its leaders', async () => {
      const { peers, groups } = await broken.at(1).status();
      return peers.every(({ connected }) => !connected) && groups.every(({ leader }) => leader === 0);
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
      let timeoutMs = 1_000;
      // A deadline may pass before the server's first answer, or with an attempt in flight, which gives code 5.
      await until(`${args.join(' ')} fails without a quorum`, async () => {
        timeoutMs += 500;
        const { code, stderr } = await run([...args, `--timeout-ms=${timeoutMs}`, '--endpoints', endpoints]);
        expect(code, stderr).toBeOneOf([4, 5]);
        return code === 4 && LACKS_QUORUM.test(stderr);
      });
    }
    for (const args of [['status'], ['groups'], ['members', 'list'], ['kv', 'get', 'kept', '--consistency', 'stale']]) {
      const { code } = await run([...args, '--endpoints', endpoints]);
      expect([args.join(' '), code]).toEqual([args.join(' '), 0]);
    }
  });
});
