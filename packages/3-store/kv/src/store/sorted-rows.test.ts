import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { SortedRows } from './sorted-rows.js';
import { NO_ROW } from './version.js';

function emptySet() {
  const keys = [''];
  const counts = { compares: 0 };
  const compare = (row: number, key: string) => (counts.compares++, keys[row]! < key ? -1 : keys[row]! > key ? 1 : 0);
  const rows = new SortedRows({ keyOf: (row) => keys[row]!, compare });
  return { rows, keys, counts, add: (key: string) => (rows.set(key, keys.push(key) - 1), keys.length - 1) };
}

/** Runs of keys, long enough to split and merge leaves. Their prefixes are prefixes of each other. */
const run = fc.record({
  isDelete: fc.boolean(),
  prefix: fc.constantFrom('', 'a', 'a\0', 'a\0\0\0\0\0', 'users/', 'users/long/', '\xff\xff'),
  first: fc.nat(900),
  step: fc.constantFrom(1, 999, 7),
  count: fc.nat(1_000),
});

test('the set agrees with a sorted list after any runs of writes and deletes', async () => {
  await fc.assert(
    fc.property(fc.array(run, { maxLength: 30, size: 'max' }), (runs) => {
      const { rows, add } = emptySet();
      const model = new Map();
      for (const { isDelete, prefix, first, step, count } of runs) {
        for (let at = 0; at < count; at++) {
          const number = (first + at * step) % 1_000;
          const key = prefix + (number === 0 ? '' : String(number).padStart(3, '0'));
          if (rows.get(key) !== (model.get(key) ?? NO_ROW)) throw new Error(`wrong row for ${key}`);
          if (isDelete && model.delete(key)) rows.delete(key);
          else if (!isDelete) model.set(key, add(key));
        }
        const sorted = [...model.keys()].sort();
        const [bound, rowOf] = [prefix + first, (key: string) => model.get(key)];
        expect([...rows.ascending(bound)].join()).toBe(
          sorted
            .filter((key) => key >= bound)
            .map(rowOf)
            .join(),
        );
        expect([...rows.descending(bound)].join()).toBe(
          sorted
            .filter((key) => key < bound)
            .map(rowOf)
            .reverse()
            .join(),
        );
        for (const [at, key] of sorted.entries())
          if (rows.firstFrom(`${key}\0`) !== (rowOf(sorted[at + 1]) ?? NO_ROW))
            throw new Error(`wrong row after ${key}`);
        expect([rows.size, rows.first]).toEqual([sorted.length, rowOf(sorted[0]) ?? NO_ROW]);
      }
    }),
    { numRuns: 25 },
  );
});

test('keys in order fill their leaves, and a search compares about one key', () => {
  const { rows, keys, counts, add } = emptySet();
  for (let at = 0; at < 25_600; at++) add(`users/${String(at).padStart(6, '0')}`);
  expect(rows.bytes).toBe(8 * rows.size);
  counts.compares = 0;
  for (const key of keys.slice(1)) rows.get(key);
  expect(counts.compares).toBeLessThan(1.2 * rows.size);
});
