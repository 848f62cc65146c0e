import { get, statusesAt, temporaryFolder, until, whyUnsettled } from '@flotilla/fleet';
import { describe, expect, test } from 'vitest';
import { connect } from './harness/client.js';
import { CountingLoad } from './harness/counters.js';
import { commandsOf, DocumentedShell } from './harness/documented-shell.js';
import { parsePrometheus } from './harness/prometheus.js';

const GROUPS = 8;
const HOUR_MS = 3_600_000;
/** The starting point of both pages: three servers with their data in data/1 to data/3. */
const THREE_SERVERS = `for id in 1 2 3; do flotilla serve --data-folder data/$id --listen ws://127.0.0.1:710$id --http http://127.0.0.1:720$id --seeds ws://127.0.0.1:7101,ws://127.0.0.1:7102,ws://127.0.0.1:7103 & done`;

async function type(shell: DocumentedShell, commands: string): Promise<string> {
  const { code, said } = await shell.type(commands);
  expect(code, said).toBe(0);
  return said;
}

async function settled({ http }: DocumentedShell, servers: readonly number[]): Promise<void> {
  await until('every group has three voters', async () => {
    const statuses = await statusesAt(servers.map((id) => `http://127.0.0.1:${http}${id}`));
    return statuses.length === servers.length && whyUnsettled(statuses, GROUPS, servers.length) === undefined;
  });
}

/** A group writes its commit index when it falls idle, and a crash may come before that write has ended. */
async function commitsStored({ http }: DocumentedShell, server: number): Promise<void> {
  await until('all servers are idle', async () => {
    const statuses = await statusesAt([1, 2, 3].map((id) => `http://127.0.0.1:${http}${id}`));
    return statuses.length === 3 && statuses.every(({ groups }) => groups.every(({ quiescent }) => quiescent));
  });
  await until('no write is in flight', async () => {
    const families = parsePrometheus((await get(`http://127.0.0.1:${http}${server}/metrics`)).text);
    const begun = families.get('flotilla_raft_log_appends_total')?.samples[0];
    const ended = families
      .get('flotilla_log_write_duration_seconds')
      ?.samples.find(({ name }) => name.endsWith('_count'));
    return begun !== undefined && begun.value === ended?.value;
  });
}

describe('the commands of the docs, run verbatim', () => {
  test('docs/guide/backup.md makes a backup and restores it into a cluster of three', async () => {
    await using folder = await temporaryFolder();
    await using shell = await DocumentedShell.open(folder.path);
    await type(shell, THREE_SERVERS);
    await settled(shell, [1, 2, 3]);
    await using before = await connect([`ws://127.0.0.1:${shell.peers}1`]);
    const binary = Uint8Array.of(0, 255, 128, 10);
    await before.client.put('text', 'first');
    await before.client.put('text', 'second');
    await before.client.put('binary', binary, { keyspace: 3 });
    await before.client.keyspace('orders').put('order/1', 'open');
    await before.client.put('session', 'open', { ttlMs: HOUR_MS });
    const written = await before.client.get('text');

    await using load = new CountingLoad(before.client, 'load', 4);
    await load.goesOn();
    expect(await type(shell, (await commandsOf('guide/backup.md', 'Back up into a file')).join('\n'))).toMatch(
      /keys of 8 groups.*checksum is right/s,
    );
    await load.verify();
    const endpoints = 'export FLOTILLA_ENDPOINTS=ws://127.0.0.1:7101';
    const streams = await type(shell, [endpoints, ...(await commandsOf('reference/backups.md', 'Streams'))].join('\n'));
    expect(streams).toMatch(/tuesday.backup.gz: \d+ keys.*checksum is right.*copy: \d+ keys/s);
    // Descriptor 4 is a pipe whose only reader is closed.
    const closed = await shell.type(`${endpoints}; mkfifo pipe; exec 3<>pipe 4>pipe 3<&-; flotilla backup - >&4`);
    expect(closed).toMatchObject({ code: 7, said: expect.stringContaining('pipe was closed') });
    const cut = await shell.type('head -c 100 monday.backup | flotilla restore - --data-folder cut || test ! -e cut');
    expect(cut).toMatchObject({ code: 0, said: expect.stringContaining('damaged or incomplete') });
    for (const commands of await commandsOf('guide/backup.md', 'Restore')) {
      await type(shell, commands);
      await until('the first server serves', async () => {
        return (await statusesAt([`http://127.0.0.1:${shell.http}4`]))[0]?.lifecycle === 'ready';
      });
    }
    await settled(shell, [4, 5, 6]);
    await using after = await connect([`ws://127.0.0.1:${shell.peers}6`]);
    const { modRevision, createRevision, version } = written ?? {};
    expect(await after.client.get('text')).toMatchObject({ modRevision, createRevision, version });
    expect((await after.client.get('text'))?.text()).toBe('second');
    expect((await after.client.get('binary', { keyspace: 3 }))?.value).toEqual(binary);
    expect(await after.client.keyspaces.list()).toMatchObject([{ name: 'orders', keyCount: 1 }]);
    expect((await after.client.keyspace('orders').get('order/1'))?.text()).toBe('open');
    const leftMs = (await after.client.get('session', { withTtl: true }))?.ttlMs;
    expect(leftMs).toBeGreaterThan(HOUR_MS / 2);
    expect(leftMs).toBeLessThan(HOUR_MS);
    const { revision: restoredRevision } = await after.client.put('text', 'third');
    expect(restoredRevision).toBeGreaterThan(modRevision ?? 0);

    await shell.killAll();
    await type(shell, (await commandsOf('reference/backups.md', 'Data that exceeds one server')).join('\n'));
    await using shared = await connect([`ws://127.0.0.1:${shell.peers}4`]);
    expect((await shared.client.get('text'))?.text()).toBe('second');
    expect((await shared.client.put('text', 'third')).revision).toBeGreaterThan(restoredRevision);
  });

  test('docs/reference/disaster-recovery.md brings a cluster back from one of three disks', async () => {
    await using folder = await temporaryFolder();
    await using shell = await DocumentedShell.open(folder.path);
    await type(shell, THREE_SERVERS);
    await settled(shell, [1, 2, 3]);
    await using connected = await connect([1, 2, 3].map((id) => `ws://127.0.0.1:${shell.peers}${id}`));
    const { client } = connected;
    for (let key = 0; key < 50; key++) await client.put(`key ${key}`, String(key));
    // Without a majority, a server reads only what its disk knows to be committed.
    await commitsStored(shell, 3);
    const former = client.clusterId;
    await shell.killAll();
    await type(shell, 'cp -r data/1 former-member');

    // Only one of three servers starts. Its data can be exported without a majority.
    await type(
      shell,
      'flotilla serve --data-folder data/3 --listen ws://127.0.0.1:7103 --http http://127.0.0.1:7203 2>/dev/null >/dev/null &',
    );
    const [readOut = ''] = await commandsOf('reference/disaster-recovery.md', 'Combine several servers');
    expect(await type(shell, readOut)).toContain('rest.backup: 50 keys of 8 groups');
    await shell.killAll();

    const [look = '', recover = '', others = ''] = await commandsOf(
      'reference/disaster-recovery.md',
      'Recover from one server',
    );
    expect(await type(shell, look)).toMatch(/forgets these members[\s\S]*nothing was changed/);
    const floor = Date.now() * 1_000;
    expect(await type(shell, recover)).toContain('is the whole cluster now');
    // The earlier client keeps working, although the cluster has a new id.
    expect((await client.range({ prefix: 'key ' }, { countOnly: true })).count).toBe(50);
    expect((await client.put('after', 'yes')).revision).toBeGreaterThan(floor);
    expect(client.clusterId).not.toBe(former);
    // A former member that starts from its old disk exits and says what to do.
    const back = await shell.type(
      'flotilla serve --data-folder former-member --listen ws://127.0.0.1:7101 --http http://127.0.0.1:7201',
    );
    expect(back.said).toMatch(/WrongCluster: this node belongs to cluster \w+, which was recovered without it/);
    expect(back.code).toBe(6);
    await type(shell, others);
    await settled(shell, [1, 2, 3]);
    expect((await client.get('key 49'))?.text()).toBe('49');
  });
});
