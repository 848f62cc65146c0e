import { type FlotillaClient, op } from '@flotilla/client';
import { isFlotillaError } from '@flotilla/errors';
import { delay } from '@flotilla/runtime';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { openStorage } from '@flotilla/storage';
import { MemoryFiles } from '@flotilla/storage/memory';
import { describe, expect, it } from 'vitest';
import { LocalCluster } from './local-cluster.js';

const MIB = 1_048_576;
const OLD = { prefix: 'old/' };
/** With their values, these keys are too much for the answer of one command. Some share a hash tag. */
const KEYS = Array.from({ length: 60 }, (_, at) => (at % 2 === 0 ? `old/${at}` : `old/{tag}/${at}`)).toSorted();
const VALUE = new Uint8Array(100_000);

interface Scene {
  readonly cluster: LocalCluster;
  readonly client: FlotillaClient;
  readonly wait: (ms: number) => Promise<void>;
  /** The most that a node keeps of group 1 in its log and its snapshot, in bytes. */
  readonly storedBytes: () => Promise<number>;
}

/** Runs a test in virtual time, on one data group that holds `KEYS` and the key `other`. */
async function withKeys(test: (scene: Scene) => Promise<void>, nodes: number = 1): Promise<void> {
  const world = new VirtualWorld({ seed: 1 });
  const runtime = world.createRuntime();
  const storages = new Map<string, Awaited<ReturnType<typeof openStorage>>>();
  const disk = (name: string) => {
    const files = new MemoryFiles();
    const open = async () => storages.set(name, await openStorage({ files, runtime })).get(name)!;
    return { open, close: () => storages.get(name)!.close(), crash: () => undefined, wipe: () => Promise.resolve() };
  };
  const run = async () => {
    const cluster = await LocalCluster.start({ nodes, runtime, disk, config: { numGroups: 1 } });
    const { client } = cluster;
    const bytesOf = async (name: string) => {
      const snapshot = (await storages.get(name)!.snapshots.list()).find(({ group }) => group === 1);
      const load = [...cluster.node(name).groupLoads()].find(({ group }) => group === 1);
      return (snapshot?.size ?? 0) + (load?.logBytes ?? 0);
    };
    const storedBytes = async () => Math.max(...(await Promise.all(cluster.names.map(bytesOf))));
    for (const key of [...KEYS, 'other']) await client.put(key, VALUE);
    await test({ cluster, client, wait: (ms) => delay(runtime, ms), storedBytes });
    await cluster.stop();
  };
  await world.settle(run(), { deadlineMs: 600_000 });
}

const count = async (client: FlotillaClient) => (await client.range({ prefix: '' }, { countOnly: true })).count;

/** Resolves after the first steps of a delete, to the keys that were gone after each. */
async function firstSteps(client: FlotillaClient, steps: number): Promise<number[]> {
  const { cursor } = await client.range(OLD, { keysOnly: true });
  const gone: number[] = [];
  for await (const { events } of client.watch(OLD, { cursor: cursor! })) {
    if (events.length > 0 && gone.push((gone.at(-1) ?? 0) + events.length) === steps) break;
  }
  return gone;
}

describe('a delete that is too large for one command', () => {
  it('runs in steps and reports each key once, even if the group splits meanwhile', () =>
    withKeys(async ({ cluster, client }) => {
      await client.put('old/5', new Uint8Array(MIB));
      const split = firstSteps(client, 1).then(() => cluster.node('n1').split(1));
      const { deleted, prevKvs } = await client.delete(OLD, { prevKv: true });
      await split;
      expect(prevKvs.map((pair) => pair.keyText())).toEqual([...KEYS, 'old/5'].toSorted());
      expect([deleted, await count(client)]).toEqual([61, 1]);
    }));

  it('deletes more keys than one command may write', () =>
    withKeys(async ({ client }) => {
      for (let txn = 0; txn < 801; txn++) {
        await client.txn({ success: Array.from({ length: 125 }, (_, at) => op.put(`many/{${txn}}/${at}`, '')) });
      }
      expect((await client.delete({ prefix: 'many/' })).deleted).toBe(100_125);
      expect(await count(client)).toBe(61);
    }));

  it('reports how many keys it deleted if it is aborted', () =>
    withKeys(async ({ client }) => {
      const abort = new AbortController();
      const steps = firstSteps(client, 2).finally(() => abort.abort());
      const error = await client.delete(OLD, { prevKv: true, signal: abort.signal }).catch((cause: unknown) => cause);
      expect(error).toMatchObject({ code: 'Aborted', outcome: 'unknown' });
      // The short event of the second step may pass its long answer.
      const { deleted } = (error as { details: { deleted: number } }).details;
      expect(await steps).toContain(deleted);
      expect(61 - (await count(client))).toBe((await steps).at(-1));
      expect(String(error)).toMatch(new RegExp(`partly done: (at least )?${deleted} keys were deleted`));
    }, 3));

  it('is rejected in a transaction, with advice on what to do instead', () =>
    withKeys(async ({ client }) => {
      const txn = client.txn({ success: [op.delete({ prefix: 'old/{tag}' }, { prevKv: true })] });
      await expect(txn).rejects.toThrow(/nothing was written.*call delete\(\)/);
      expect(await count(client)).toBe(61);
    }));
});

describe('deleted data', () => {
  it.each([
    ['by prefix', (client: FlotillaClient) => client.delete(OLD)],
    ['by small values', (client: FlotillaClient) => Promise.all(KEYS.map((key) => client.put(key, 'x')))],
  ])('is removed from history, log and snapshot, also on a follower that was down (%s)', (_how, remove) =>
    withKeys(async ({ cluster, client, wait, storedBytes }) => {
      const leader = await cluster.leader('other');
      const follower = cluster.names.find((name) => name !== leader)!;
      await cluster.node(follower).snapshotNow(1);
      await cluster.stopNode(follower);
      await remove(client);
      await wait(20_000);
      await cluster.restart(follower);
      await wait(10_000);
      expect(await storedBytes()).toBeLessThan(1.5 * MIB);
      for (const name of cluster.names) await cluster.stopNode(name);
      for (const name of cluster.names) await cluster.restart(name);
      expect((await client.get('other'))?.value).toHaveLength(VALUE.length);
    }, 3),
  );

  it('stays readable for a slow program that deletes what it scans', () =>
    withKeys(async ({ client, wait }) => {
      for await (const { key } of client.scan(OLD, { bufferedPairsMax: 20, keysOnly: true })) {
        await client.delete(key);
        await wait(1_000);
      }
      expect(await count(client)).toBe(1);
    }));

  it('stays in the history while a watch is catching up', () =>
    withKeys(async ({ client, wait }) => {
      const { revision } = await client.put('other', '');
      await client.delete(OLD);
      const first = async () => {
        for await (const { events } of client.watch({ prefix: 'old/{tag}' }, { startRevision: revision }))
          return events;
        return [];
      };
      for (let round = 0; round < 4; round++) {
        await wait(8_000);
        expect(await first()).toHaveLength(30);
      }
      await wait(20_000);
      await expect(first()).rejects.toSatisfy((error) => isFlotillaError(error, 'Compacted'));
    }));
});
