import { utf8Decode } from '@flotilla/bytes/internal';
import type { BackupOptions } from '@flotilla/client/internal/backup';
import { servicesOf } from '@flotilla/cluster/internal';
import { backupParts, inspectBackup } from '@flotilla/kv/internal/backup';
import { type BackupSummary, MOMENT_KEPT_MS } from '@flotilla/protocol/internal';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { LocalCluster, type LocalClusterOptions } from '@flotilla/testing';
import { expect, test } from 'vitest';
import { backup } from './backup.js';

const KEYS = Array.from({ length: 12 }, (_, at) => `key ${at}`);
const LATENCY_MS = 2;

/** A cluster in virtual time. Its writer puts rising numbers into the keys in turn, each after the last has ended. */
class Fixture implements AsyncDisposable {
  readonly world: VirtualWorld;
  readonly cluster: LocalCluster;
  written = 0;
  longestWriteMs = 0;
  #isWriting = false;

  private constructor(world: VirtualWorld, cluster: LocalCluster) {
    this.world = world;
    this.cluster = cluster;
  }

  static async start(config: LocalClusterOptions['config'] = {}, nodes = 3): Promise<Fixture> {
    const world = new VirtualWorld({ seed: 1 });
    const started = LocalCluster.start({ runtime: world.createRuntime(), nodes, config: { numGroups: 3, ...config } });
    const fixture = new Fixture(world, await world.settle(started));
    fixture.cluster.network.setLatency(LATENCY_MS);
    for (const group of fixture.cluster.client.layout.groups)
      await world.settle(fixture.cluster.client.admin.transfer(group, group));
    await world.settle(fixture.writeAll());
    fixture.longestWriteMs = 0;
    return fixture;
  }

  async writeAll(): Promise<void> {
    for (const key of KEYS) {
      const startedAt = this.world.now();
      await this.cluster.client.put(key, String(++this.written));
      this.longestWriteMs = Math.max(this.longestWriteMs, this.world.now() - startedAt);
    }
  }

  async overwriteAndCompact(): Promise<void> {
    const { client } = this.cluster;
    await this.writeAll();
    for (const group of client.layout.groups) {
      for await (const { revision } of client.exportGroup(group)) await client.compact({ group, revision });
    }
    await this.writeAll();
  }

  async whileWriting<T>(work: () => Promise<T>): Promise<T> {
    this.#isWriting = true;
    const write = async (): Promise<void> => {
      while (this.#isWriting) await this.writeAll();
    };
    const writing = write();
    const result = await work();
    this.#isWriting = false;
    await this.world.settle(writing);
    return result;
  }

  /** Takes a backup, and resolves to its numbers, ascending. @param afterHead Runs once the moment is found */
  async read(afterHead?: () => Promise<unknown>): Promise<number[]> {
    let numbers: number[] = [];
    let heads = 0;
    for await (const part of backupParts(backup(this.cluster.client), 'test')) {
      if (part.kind === 'head') numbers = [];
      if (part.kind === 'head' && heads++ === 0) await afterHead?.();
      if (part.kind === 'pairs') numbers.push(...part.pairs.map(({ value }) => Number(utf8Decode(value))));
    }
    return numbers.sort((a, b) => a - b);
  }

  /** What a reader finds in a new backup. */
  async inspect(options?: BackupOptions): Promise<BackupSummary> {
    return (await inspectBackup(backupParts(backup(this.cluster.client, options), 'test'), 0)).summary;
  }

  lastBackupSeconds(name: string): number | undefined {
    const families = [...this.cluster.node(name).metrics];
    return families.find((family) => family.name === 'flotilla_last_backup_timestamp_seconds')?.samples[0]?.value;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.world.settle(this.cluster.stop());
  }
}

/** The numbers that the keys held right after this write. */
function stateAfter(write: number | undefined): number[] {
  return KEYS.map((_, at) => write! - KEYS.length + 1 + at);
}

test('a backup that holds a write holds all earlier ones, and writers wait a few round trips', async () => {
  await using fixture = await Fixture.start();
  const numbers = await fixture.whileWriting(() => fixture.world.settle(fixture.read()));
  expect(numbers).toEqual(stateAfter(numbers.at(-1)));
  expect(numbers.at(-1)).toBeLessThan(fixture.written);
  // Two of the round trips are those of the write itself.
  expect(fixture.longestWriteMs).toBeLessThanOrEqual(5 * 2 * LATENCY_MS);
});

test('a backup finds its moment among servers that are 600 ms apart', async () => {
  await using fixture = await Fixture.start({ tickMs: 250, heartbeatMs: 500, electionTimeoutMs: 5_000 });
  fixture.cluster.network.setLatency(300);
  // The servers measure their links.
  await fixture.world.advance(20_000);
  const numbers = await fixture.whileWriting(() => fixture.world.settle(fixture.read()));
  expect(numbers).toEqual(stateAfter(numbers.at(-1)));
});

test('backups that begin at the same time are all exact', async () => {
  await using fixture = await Fixture.start();
  const all = () => fixture.world.settle(Promise.all([fixture.read(), fixture.read(), fixture.read()]));
  for (const numbers of await fixture.whileWriting(all)) expect(numbers).toEqual(stateAfter(numbers.at(-1)));
});

test('a hold ends by itself if its coordinator is cut off, and another server takes over', async () => {
  await using fixture = await Fixture.start();
  const { world, cluster } = fixture;
  const numbers = fixture.read();
  // The statuses and the check of the leaders come first.
  await world.advance(8.5 * LATENCY_MS);
  cluster.network.isolate('n1');
  const startedAt = world.now();
  await world.settle(cluster.client.delete('key', { keyspace: 2 }));
  expect(world.now() - startedAt).toSatisfy((waitedMs: number) => waitedMs > 250 && waitedMs < 300);
  expect(await world.settle(numbers)).toEqual(stateAfter(KEYS.length));
});

test('the read that confirms a moment does not trust the lease of a leader', async () => {
  await using fixture = await Fixture.start({ leaseReads: true });
  const { world, cluster } = fixture;
  const leader = cluster.node('n2');
  await world.settle(leader.readIndex(2));
  cluster.network.isolate('n2');
  await world.settle(leader.readIndex(2));
  const confirmed = servicesOf(leader)!.readWithQuorum(2, new AbortController().signal);
  await expect(world.settle(confirmed)).rejects.toMatchObject({ code: 'NotLeader' });
});

test('a backup ends with Shutdown when its client closes', async () => {
  await using fixture = await Fixture.start();
  const numbers = fixture.read(() => fixture.cluster.client.close());
  await expect(fixture.world.settle(numbers)).rejects.toMatchObject({ code: 'Shutdown' });
});

test('a backup keeps its moment through a split, a compaction and the loss of a leader', async () => {
  await using fixture = await Fixture.start();
  const { world, cluster } = fixture;
  const faults = async (): Promise<void> => {
    await cluster.client.admin.split(1);
    await fixture.overwriteAndCompact();
    await cluster.crash('n1');
  };
  expect(await world.settle(fixture.read(faults))).toEqual(stateAfter(KEYS.length));
});

test('a backup that begins during a split has each key once', async () => {
  await using fixture = await Fixture.start();
  const { world, cluster } = fixture;
  const split = cluster.client.admin.split(1);
  const backups = [];
  for (let count = 0; count < 10; count++, await world.advance(7)) backups.push(fixture.read());
  for (const numbers of await world.settle(Promise.all(backups))) expect(numbers).toEqual(stateAfter(KEYS.length));
  await world.settle(split);
});

test('the servers release a moment that is not read, and its backup starts again with a new one', async () => {
  await using fixture = await Fixture.start({ tickMs: 500, heartbeatMs: 1_000, electionTimeoutMs: 10_000 });
  const resumed = Promise.withResolvers<void>();
  const numbers = fixture.read(() => resumed.promise);
  await fixture.world.advance(MOMENT_KEPT_MS + 1_000);
  await fixture.world.settle(fixture.overwriteAndCompact());
  resumed.resolve();
  expect(await fixture.world.settle(numbers)).toEqual(stateAfter(fixture.written));
});

test('without a quorum a backup times out, and a stale one says that it is not exact', async () => {
  await using fixture = await Fixture.start();
  const { world, cluster } = fixture;
  for (const name of ['n1', 'n2']) await world.settle(cluster.crash(name));
  await expect(world.settle(fixture.read())).rejects.toMatchObject({ code: 'Timeout', outcome: 'definite' });
  expect(await world.settle(fixture.inspect({ consistency: 'stale' }))).toMatchObject({
    exactness: 'stale',
    keys: KEYS.length,
  });
});

test('the summary of a stale backup names the servers that it could not ask', async () => {
  await using fixture = await Fixture.start();
  const { world, cluster } = fixture;
  await world.settle(cluster.crash('n2'));
  const stream = backup(cluster.client, { consistency: 'stale' });
  await world.settle(inspectBackup(backupParts(stream, 'test'), 0));
  expect((await stream.summary).unreachable).toEqual([expect.stringContaining('n2')]);
});

test('a backup waits for a quorum that returns, and is exact', async () => {
  await using fixture = await Fixture.start();
  const { world, cluster } = fixture;
  cluster.network.partition([['n1'], ['n2'], ['n3']]);
  const summary = fixture.inspect({ timeoutMs: 12_000 });
  await world.advance(6_000);
  cluster.network.restore();
  expect(await world.settle(summary)).toMatchObject({ exactness: 'exact', keys: KEYS.length });
});

test('if no server reaches all leaders, a backup fails', async () => {
  await using fixture = await Fixture.start({ numGroups: 4, replicationFactor: 4 }, 4);
  const { world, cluster } = fixture;
  cluster.network.disconnect('n1', 'n2');
  cluster.network.disconnect('n3', 'n4');
  await expect(world.settle(fixture.inspect())).rejects.toMatchObject({ code: 'NotReady' });
  expect(fixture.lastBackupSeconds('n1')).toBe(0);
});

test('a backup that loses three moments fails', async () => {
  await using fixture = await Fixture.start({ tickMs: 500, heartbeatMs: 1_000, electionTimeoutMs: 10_000 });
  const { world, cluster } = fixture;
  const parts = backupParts(backup(cluster.client), 'test');
  const readSlowly = async () => {
    for (let next = await world.settle(parts.next()); next.done !== true; next = await world.settle(parts.next())) {
      if (next.value.kind !== 'head') continue;
      await world.advance(MOMENT_KEPT_MS + 1_000);
      await world.settle(fixture.overwriteAndCompact());
    }
  };
  await expect(readSlowly()).rejects.toMatchObject({ code: 'NotReady' });
});

test('the file and the summary say that a backup is exact', async () => {
  await using fixture = await Fixture.start();
  const stream = backup({ client: async () => fixture.cluster.client });
  const { summary } = await fixture.world.settle(inspectBackup(backupParts(stream, 'test'), 0));
  expect(summary).toMatchObject({ exactness: 'exact', keys: KEYS.length });
  expect(await stream.summary).toEqual(summary);
});

test('only a backup that was read to its end sets the time of the last backup, which outlasts restarts', async () => {
  await using fixture = await Fixture.start();
  const { world, cluster } = fixture;
  const stop = new AbortController();
  const streams = [backup(cluster.client), backup(cluster.client, { signal: stop.signal })];
  const [cancelled, aborted] = streams.map((stream) => stream.getReader());
  await world.settle(Promise.all([cancelled!.read(), aborted!.read()]));
  await cancelled!.cancel();
  stop.abort();
  for (const { summary } of streams) await expect(world.settle(summary)).rejects.toMatchObject({ code: 'Aborted' });
  await expect(aborted!.read()).rejects.toMatchObject({ code: 'Aborted' });
  expect(fixture.lastBackupSeconds('n1')).toBe(0);

  await world.settle(fixture.read());
  const seconds = world.createRuntime().wallClock() / 1_000;
  for (const name of cluster.names) await world.settle(cluster.crash(name));
  await world.settle(Promise.all(cluster.names.map((name) => cluster.restart(name))));
  await world.advance(3_000);
  for (const name of cluster.names) expect(fixture.lastBackupSeconds(name)).toBeCloseTo(seconds, 1);
});

test('a wrong source or option is refused at once', async () => {
  await using fixture = await Fixture.start();
  const { client } = fixture.cluster;
  const invalid = expect.objectContaining({ code: 'InvalidArgument' });
  for (const source of [undefined, 'ws://127.0.0.1:7101', client.keyspace('orders')])
    expect(() => backup(source as never)).toThrow(invalid);
  for (const options of ['monday.backup', { consistency: 'local' }, { gzip: true }, { timeoutMs: -1 }])
    expect(() => backup(client, options as never)).toThrow(invalid);
});
