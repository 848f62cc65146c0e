import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { KEY_BYTES } from './key-index.js';
import { KvStore } from './kv-store.js';
import { VERSION_BYTES } from './version.js';

/** Recounts what the store's counters should add up to. */
function recount(store: KvStore): { bytes: number; dataBytes: number; keys: number } {
  const count = { bytes: 0, dataBytes: 0, keys: 0 };
  for (const [name, { newest }] of store.ascending('')) {
    if (!newest.deleted) count.keys++;
    count.bytes += KEY_BYTES;
    for (let version: typeof newest | undefined = newest; version !== undefined; version = version.prev) {
      count.bytes += VERSION_BYTES + name.length + version.value.length;
      count.dataBytes += name.length + version.value.length;
      if (version.key !== name || version.value.some((byte) => byte !== version.mod % 256)) throw new Error('damaged');
    }
  }
  return count;
}

const key = fc.integer({ min: 0, max: 30 }).map((number) => `key ${number}`);
const step = fc.oneof(
  {
    weight: 12,
    arbitrary: fc.record({
      kind: fc.constant('write' as const),
      keys: fc.array(key, { minLength: 1, maxLength: 5 }),
      bytes: fc.oneof(fc.integer({ min: 0, max: 60 }), fc.constantFrom(1_000, 3_000, 4_085, 40_000)),
      kept: fc.integer({ min: 0, max: 9 }).map((chance) => chance > 0),
    }),
  },
  { weight: 4, arbitrary: fc.record({ kind: fc.constant('delete' as const), keys: fc.array(key, { maxLength: 9 }) }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('compact' as const), max: fc.integer({ min: 1, max: 99 }) }) },
);

describe('the memory of a store', () => {
  test('the memory counters match a recount after any writes, deletes, rollbacks and compactions', async () => {
    await fc.assert(
      fc.property(fc.array(step, { minLength: 50, maxLength: 400, size: 'max' }), (steps) => {
        const store = new KvStore();
        for (const one of steps) {
          if (one.kind === 'compact') {
            if (store.revision > store.compactRevision) store.compact(store.revision);
            store.compactSome(one.max);
            continue;
          }
          for (const written of one.keys) {
            if (one.kind === 'write') store.put(written, new Uint8Array(one.bytes).fill(store.revision + 1), 0);
            else store.delete(written);
          }
          if (one.kind === 'delete' || one.kept) store.commit();
          else store.rollback();
        }
        const { dataBytes, ...counted } = recount(store);
        expect(store.stats).toMatchObject(counted);
        expect(store.memory.valueBytes).toBeGreaterThanOrEqual(dataBytes);
        // Slabs are at least three quarters full, except the current one.
        expect(store.memory.valueBytes).toBeLessThanOrEqual((counted.bytes * 4) / 3 + 65_536);
      }),
      { seed: 11, numRuns: 60 },
    );
  });

  test('memory is released when all keys are deleted and compacted', () => {
    const store = new KvStore();
    for (let at = 0; at < 5_000; at++) store.put(`key ${at}`, new Uint8Array(100), 0);
    store.put('large', new Uint8Array(100_000), 0);
    store.commit();
    for (let at = 0; at < 5_000; at++) store.delete(`key ${at}`);
    store.delete('large');
    store.commit();
    store.put('last', new Uint8Array(0), 0);
    store.compact(store.commit());
    store.compactSome();
    expect(store.stats).toMatchObject({ keys: 1, historyVersions: 1 });
    expect(store.memory.heapBytes).toBeLessThan(400);
    expect(store.memory.valueBytes).toBeLessThanOrEqual(65_536);
  });
});
