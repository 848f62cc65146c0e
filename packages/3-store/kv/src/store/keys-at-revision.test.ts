import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { KeysAtRevision } from './keys-at-revision.js';
import { KvStore } from './kv-store.js';

const ALL = { low: 'k', high: 'l', single: false };
const keyOf = (number: number): string => `k${String(number).padStart(4, '0')}`;

function toggle(store: KvStore, numbers: readonly number[]): void {
  for (const key of numbers.map(keyOf)) {
    if (store.delete(key) === undefined) store.put(key, new Uint8Array(0), 0);
    store.commit();
  }
}

test('it finds the keys of a revision, in steps and between writes', async () => {
  const writes = (maxLength: number) => fc.array(fc.integer({ min: 0, max: 30 }), { maxLength, size: 'max' });
  await fc.assert(
    fc.property(writes(120), fc.array(writes(4), { minLength: 1 }), fc.boolean(), (before, later, isDescending) => {
      const store = new KvStore();
      toggle(store, before);
      const { revision } = store;
      const wanted = Array.from(store.ascending('', 'live'), ([key]) => key);
      const keys = new KeysAtRevision(store, ALL, revision, isDescending);
      const found = [];
      for (let position = isDescending ? ALL.high : ALL.low; ;) {
        toggle(store, later.pop() ?? []);
        const [first, second] = keys.from(position);
        if (first?.[1] !== undefined) found.push(first[0]);
        if (second === undefined) break;
        position = isDescending ? `${second[0]}\0` : second[0];
      }
      expect(found).toEqual(isDescending ? wanted.toReversed() : wanted);
    }),
    { numRuns: 300 },
  );
});

test('a reader of the recent past does not walk through the keys that were deleted before', () => {
  const store = new KvStore();
  const numbers = Array.from({ length: 2_000 }, (_, at) => at);
  toggle(store, [...numbers, ...numbers.slice(0, -2)]);
  const { revision } = store;
  toggle(store, [1_998]);
  expect(Array.from(new KeysAtRevision(store, ALL, revision, false).from('k'), ([key]) => key)).toEqual([
    'k1998',
    'k1999',
  ]);
});
