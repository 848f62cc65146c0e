import { momentLost, writeBackup, type WriteBackupOptions } from '@flotilla/client/internal/backup';
import type { AccessState } from '@flotilla/cluster/internal';
import { backupParts, inspectBackup } from '@flotilla/kv/internal/backup';
import type { StoredPair } from '@flotilla/protocol/internal';
import { vshardOfKey } from '@flotilla/routing';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { LocalCluster, type LocalClusterOptions } from '@flotilla/testing';
import { createTokenKey } from '@flotilla/tokens';
import { describe, expect, test } from 'vitest';

const KEYS = 20;

/** A cluster in virtual time, and backups of it as streams. */
class Fixture implements AsyncDisposable {
  readonly world: VirtualWorld;
  readonly cluster: LocalCluster;
  /** The format version and the pairs of the last backup. */
  last: { version: number | undefined; pairs: StoredPair[] } = { version: undefined, pairs: [] };
  access: AccessState | undefined;

  private constructor(world: VirtualWorld, cluster: LocalCluster) {
    this.world = world;
    this.cluster = cluster;
  }

  static async start(config: LocalClusterOptions['config'] = {}): Promise<Fixture> {
    const world = new VirtualWorld({ seed: 1 });
    const started = LocalCluster.start({ runtime: world.createRuntime(), config: { numGroups: 1, ...config } });
    const fixture = new Fixture(world, await world.settle(started));
    fixture.cluster.network.setLatency(2);
    await fixture.put('first');
    return fixture;
  }

  async put(prefix: string): Promise<void> {
    const puts = Array.from({ length: KEYS }, (_, at) => this.cluster.client.put(`${prefix} ${at}`, 'value'));
    await this.world.settle(Promise.all(puts));
    // Followers learn of the commit.
    await this.world.advance(1_000);
  }

  /** Cuts the nodes off from each other. The client still reaches them. */
  separate(...names: string[]): void {
    for (const name of names) {
      for (const other of this.cluster.names) if (other !== name) this.cluster.network.disconnect(name, other);
    }
  }

  /** Makes a backup, and checks that each key is in the group of its vShard. */
  async backup(options: Partial<WriteBackupOptions> = {}, onWrite?: (count: number) => Promise<unknown>) {
    const chunks: Uint8Array[] = [];
    const write = async (bytes: Uint8Array): Promise<void> => {
      chunks.push(bytes);
      await onWrite?.(chunks.length);
    };
    const { summary, unreachable } = await this.world.settle(
      writeBackup({
        client: this.cluster.client,
        runtime: this.world.createRuntime(),
        output: { write },
        consistency: 'stale',
        timeoutMs: 10_000,
        signal: new AbortController().signal,
        software: 'test',
        ...options,
      }),
    );
    async function* bytes(): AsyncGenerator<Uint8Array> {
      yield* chunks;
    }
    const content = await inspectBackup(backupParts(bytes(), 'test'), 0);
    expect(content.summary).toEqual(summary);
    this.access = content.access;
    let [vshards, group]: [readonly number[], number] = [[], 0];
    this.last = { version: chunks[0]?.[8], pairs: [] };
    for await (const part of backupParts(bytes(), 'test')) {
      if (part.kind === 'pairs') this.last.pairs.push(...part.pairs);
      if (part.kind === 'head') vshards = part.head.vshards;
      else if (part.kind === 'group') group = part.group;
      else if (part.kind === 'pairs')
        for (const { key } of part.pairs) expect(vshards[vshardOfKey(key.subarray(1))]).toBe(group);
    }
    return { keys: summary.keys, groups: summary.groups.length, unreachable };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.world.settle(this.cluster.stop());
  }
}

describe('a stale backup', () => {
  test('takes the newest replica of each group, and names the servers that it could not ask', async () => {
    await using fixture = await Fixture.start({ numGroups: 8 });
    fixture.separate('n1');
    await fixture.put('second');
    await fixture.world.settle(fixture.cluster.crash('n2'));
    const unreachable = [expect.stringContaining('n2')];
    expect(await fixture.backup()).toEqual({ keys: 2 * KEYS, groups: 8, unreachable });
  });

  test('has all keys once if only some replicas have applied a split', async () => {
    await using fixture = await Fixture.start();
    const { world, cluster } = fixture;
    fixture.separate('n1');
    await world.advance(5_000);
    await world.settle(cluster.client.admin.split(1));
    await fixture.put('second');
    await world.settle(cluster.crash('n2'));
    expect(await fixture.backup()).toMatchObject({ keys: 2 * KEYS, groups: 2 });
    // The replica from before the split is all that is left of both groups.
    await world.settle(cluster.crash('n3'));
    expect(await fixture.backup()).toMatchObject({ keys: KEYS, groups: 2 });
  });

  test('has the keys of a group that was split off and is not routed yet', async () => {
    await using fixture = await Fixture.start();
    const { world, cluster } = fixture;
    const nodes = cluster.names.map((name) => cluster.node(name));
    cluster.client.admin.split(1).catch(() => undefined);
    while (!nodes.some((node) => node.groupStatuses().some(({ group }) => group === 2))) await world.advance(1);
    fixture.separate(...cluster.names);
    expect(await fixture.backup()).toMatchObject({ keys: KEYS, groups: 2 });
    expect(cluster.client.layout.groups).toEqual([1]);
  });

  test('starts again without a server that stops meanwhile', async () => {
    await using fixture = await Fixture.start();
    const crash = async (count: number): Promise<void> => {
      if (count === 1) for (const name of ['n1', 'n2']) await fixture.cluster.crash(name);
    };
    expect(await fixture.backup({}, crash)).toMatchObject({ keys: KEYS, unreachable: { length: 2 } });
  });

  test('starts again if the replica that it reads is gone, although as many servers answer as before', async () => {
    await using fixture = await Fixture.start();
    const { world, cluster } = fixture;
    fixture.separate('n1');
    await fixture.put('second');
    await world.settle(cluster.crash('n2'));
    const swap = async (count: number) =>
      count === 1 && (await Promise.all([cluster.crash('n3'), cluster.restart('n2')]));
    const unreachable = [expect.stringContaining('n3')];
    expect(await fixture.backup({}, swap)).toMatchObject({ unreachable });
  });

  test('fails if it loses its replica a fourth time', async () => {
    await using fixture = await Fixture.start();
    const { world, cluster } = fixture;
    for (const name of ['n1', 'n2']) await world.settle(cluster.crash(name));
    let attempts = 0;
    const swap = async (): Promise<void> => {
      const [lost, back] = ++attempts % 2 === 1 ? (['n3', 'n2'] as const) : (['n2', 'n3'] as const);
      await Promise.all([cluster.crash(lost), cluster.restart(back)]);
    };
    await expect(fixture.backup({}, swap)).rejects.toMatchObject({ code: 'Timeout' });
    expect(attempts).toBe(4);
  });

  test('fails if no reachable server has a group', async () => {
    await using fixture = await Fixture.start({ replicationFactor: 1 });
    const { world, cluster } = fixture;
    await world.settle(cluster.crash((await world.settle(cluster.leader('key')))!));
    await expect(fixture.backup()).rejects.toThrow(/no reachable server has the keys of group 1/);
  });
});

test('a backup gives up at its third lost moment, but not for those that splits take', async () => {
  await using fixture = await Fixture.start();
  const backUp = (losses: number, before: () => Promise<unknown>) =>
    fixture.backup({
      consistency: 'linearizable',
      async *tenantsOf({ group, revision }) {
        if (losses-- <= 0) return yield* [];
        await before();
        throw momentLost(group, revision);
      },
    });
  await expect(backUp(3, async () => undefined)).rejects.toMatchObject({ code: 'NotReady' });
  expect(await backUp(3, () => fixture.cluster.client.admin.split(1))).toMatchObject({ keys: KEYS, groups: 4 });
});

test('a backup says by the wall clock when each key expires, also after a split, and never too early', async () => {
  await using fixture = await Fixture.start();
  const { world, cluster } = fixture;
  const earliest = world.createRuntime().wallClock() + 60_000;
  const puts = Array.from({ length: KEYS }, (_, at) => cluster.client.put(`session ${at}`, '', { ttlMs: 60_000 }));
  await world.settle(Promise.all(puts));
  await world.advance(10_000);
  await world.settle(cluster.client.admin.split(1));
  await world.advance(10_000);
  for (const consistency of ['linearizable', 'stale'] as const) {
    expect(await fixture.backup({ consistency })).toMatchObject({ keys: 2 * KEYS, groups: 2 });
    const lateMs = fixture.last.pairs.flatMap(({ expiresAt }) => (expiresAt === undefined ? [] : expiresAt - earliest));
    expect([fixture.last.version, lateMs.length]).toEqual([2, KEYS]);
    expect(Math.min(...lateMs)).toBeGreaterThanOrEqual(0);
    expect(Math.max(...lateMs)).toBeLessThan(1_000);
  }
});

test('a backup holds the token keys and revocations, also those that a server has missed', async () => {
  const { publicKey } = await createTokenKey();
  await using fixture = await Fixture.start();
  const { world, cluster } = fixture;
  const { tokens, certificates } = cluster.client.admin;
  await world.settle(tokens.addKey(publicKey));
  await world.settle(certificates.revoke(['ab'.repeat(32)]));
  fixture.separate('n1');
  await world.advance(5_000);
  await world.settle(tokens.revoke('eve'));
  await fixture.backup();
  expect(fixture.access).toMatchObject({
    keys: { size: 1 },
    subjects: new Map([['eve', expect.any(Number)]]),
    certificates: new Set(['ab'.repeat(32)]),
  });
});
