import { join } from 'node:path';
import { Fleet, leaderOf, type ProcessResult, temporaryFolder, type TemporaryFolder, until } from '@flotilla/fleet';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { connect } from './harness/client.js';
import { run } from './harness/program.js';

const EVIL = 'x\u001B[2J\u009B\u202E\nforged';
const OBEYED = /[\u001B\u009B\u202E]|^forged/m;

describe('reports on a cluster with one replica of each group', () => {
  let folder: TemporaryFolder;
  let servers: Fleet;

  const flotilla = async (...args: readonly string[]): Promise<ProcessResult> =>
    await run(args, { env: { FLOTILLA_ENDPOINTS: servers.endpoints.join(',') } });
  const parsed = async <T>(...args: readonly string[]): Promise<T> =>
    JSON.parse((await flotilla(...args, '--json')).stdout) as T;

  beforeAll(async () => {
    folder = await temporaryFolder();
    servers = await Fleet.start(join(folder.path, 'cluster'), {
      groups: 1,
      voters: 1,
      settings: { replicationFactor: 1 },
      perServer: (place) => ({ nodeName: `${EVIL}${place}`, label: [`zone=z${place}`] }),
    });
  });
  afterAll(async () => {
    await servers?.[Symbol.asyncDispose]();
    await folder?.[Symbol.asyncDispose]();
  });

  test('control characters in names and keys are escaped, and a value in a pipe is unchanged', async () => {
    await flotilla('kv', 'put', EVIL, EVIL);
    for (const args of [
      ['status'],
      ['status', '--json'],
      ['members', 'list'],
      ['members', 'keep', EVIL],
      ['locate', EVIL],
    ]) {
      const { stdout, stderr } = await flotilla(...args);
      expect(stdout + stderr, args[0]).toContain('forged');
      expect(stdout + stderr, args[0]).not.toMatch(OBEYED);
    }
    expect((await flotilla('kv', 'get', EVIL)).stdout).toBe(`${EVIL}\n`);
  });

  test('the vShard of a key under load is the busiest and the largest', async () => {
    await using connected = await connect(servers.endpoints);
    await connected.client.put('{hot}a', 'v'.repeat(1_000));
    const { vshard } = await parsed<{ vshard: number }>('locate', '{hot}b');
    const measured = new AbortController();
    const listing = parsed('vshards', '--limit', '1').finally(() => measured.abort());
    while (!measured.signal.aborted) await connected.client.get('{hot}a');
    expect(await listing).toMatchObject({
      vshards: [
        {
          vshard,
          group: 1,
          keys: 1,
          bytes: expect.toSatisfy((bytes: number) => bytes > 1_000),
          requestsPerSecond: expect.toSatisfy((rate: number) => rate > 0),
        },
      ],
    });
  });

  test('a group whose only replica is down is reported everywhere, and the other servers stay ready', async () => {
    const { leader } = await parsed<{ leader: number }>('locate', 'a');
    const place = (await servers.statuses()).findIndex(({ id }) => id === leader) + 1;
    const [lost, other] = [servers.at(place), servers.at((place % 3) + 1)];
    await until(
      'group 0 survives it',
      async () =>
        (await flotilla('health', '--strict')).code === 0 &&
        (await servers.statuses()).every(({ groups }) => groups[0]?.voters.length === 3),
    );
    await lost.kill();
    await until('the lost quorum is reported', async () =>
      (await other.status()).health.problems.some(({ kind }) => kind === 'no_quorum'),
    );
    await until('group 0 has a leader', async () => leaderOf(await servers.statuses(), 0));
    await other.ready();
    expect(await parsed('status')).toMatchObject({ leaderless: [1], health: { state: 'unavailable' } });
    expect(await parsed('members', 'list')).toContainEqual(
      expect.objectContaining({ id: leader, reachable: false, leaderOf: [] }),
    );
    expect(await flotilla('health', '--endpoints', other.listen)).toMatchObject({ code: 4 });
    expect(await flotilla('health', '--http', other.http)).toMatchObject({
      code: 0,
      stdout: expect.not.stringContaining('healthy'),
    });
    expect((await other.get('/metrics')).text).toContain('flotilla_group_has_leader{group="1"} 0');
    lost.start();
    await until('it is healthy again', async () => (await flotilla('health', '--strict')).code === 0);
  });
});
