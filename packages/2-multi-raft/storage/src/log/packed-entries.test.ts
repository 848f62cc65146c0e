import { crc32c } from '@flotilla/bytes';
import { type Entry, EntryType } from '@flotilla/raft-core';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { PackedEntries } from './packed-entries.js';

/** Views of one array, which has `spare` other bytes. */
function frame(first: number, { count = 1, size = 100, spare = 0, term = 1 }): Entry[] {
  const bytes = new Uint8Array(spare + count * size);
  return Array.from({ length: count }, (_, at) => ({
    term,
    index: first + at,
    type: EntryType.Normal,
    data: bytes.subarray(spare + at * size, spare + (at + 1) * size).fill(first + at + term),
  }));
}

const textOf = (entries: readonly Entry[]) =>
  entries.map(({ index, term, type, data }) => `${index} ${term} ${type} ${data.length} ${crc32c(data)}`).join();

const step = fc.record({
  call: fc.constantFrom('append', 'append', 'borrow', 'settle', 'truncate', 'drop', 'clone'),
  list: fc.nat(3),
  shape: fc.constantFrom([1, 0], [3, 7], [40, 300], [2, 9_000], [1_100, 8]),
  spare: fc.constantFrom(0, 100_000),
  term: fc.integer({ min: 1, max: 2 }),
  cut: fc.nat(2_000),
});

test('behaves as an array of entries, and clones do not affect each other', async () => {
  await fc.assert(
    fc.property(fc.array(step, { minLength: 15 }), (steps) => {
      const original = { packed: new PackedEntries(), model: [] as Entry[] };
      const lists = [original];
      for (const { call, list, shape, spare, term, cut } of steps) {
        const { packed, model } = lists[list] ?? original;
        const index = (model.at(-1)?.index ?? cut) + 1;
        const entries = frame(index, { count: shape[0], size: shape[1], spare, term });
        const spans = entries.flatMap(({ data }) => [data.byteOffset, data.length]);
        const { type, data } = entries[0] as Entry;
        const position = cut % (model.length + 1);
        const calls = {
          append: () => [packed.append(entries), model.push(...entries)],
          borrow: () => [packed.borrow({ index, term, type, buffer: data.buffer, spans }), model.push(...entries)],
          settle: () => packed.settle(),
          truncate: () => [packed.truncate(position), model.splice(position)],
          drop: () => [packed.drop(position), model.splice(0, position)],
          clone: () => lists.push({ packed: packed.clone(), model: [...model] }),
        };
        calls[call]();
        expect(textOf(packed.slice(position, position + 5))).toBe(textOf(model.slice(position, position + 5)));
      }
      for (const { packed, model } of lists) {
        expect(textOf(packed.slice())).toBe(textOf(model));
        expect(packed.bytes).toBe(model.reduce((sum, { data }) => sum + data.length, 0));
        expect(
          model.every(({ term, data }, at) => packed.termAt(at) === term && packed.bytesAt(at) === data.length),
        ).toBe(true);
      }
    }),
    { seed: 1, numRuns: 150 },
  );
});

test.each([
  ['is kept if the entries fill it', { count: 200 }, true],
  ['is released if it mostly holds other data', { count: 200, spare: 1_000_000 }, false],
  ['is released if it is small', { count: 2 }, false],
])('a frame %s', (_, shape, isKept) => {
  const entries = frame(1, shape);
  const packed = new PackedEntries();
  packed.append(entries);
  expect(packed.at(-1)?.data.buffer === entries[0]?.data.buffer).toBe(isKept);
});

test('an entry that was read does not change when another takes its index', () => {
  const packed = new PackedEntries();
  packed.append(frame(1, { term: 1 }));
  const read = packed.slice();
  packed.truncate(0);
  packed.append(frame(1, { term: 2 }));
  expect(read).toEqual(frame(1, { term: 1 }));
});
