import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ascending, Heap } from './heap.js';

test('a heap lists its items in order after any were removed, and keeps them', async () => {
  await fc.assert(
    fc.property(fc.array(fc.record({ value: fc.nat(20), stays: fc.boolean() }), { maxLength: 60 }), (inputs) => {
      const items = inputs.map((input) => ({ ...input, slot: -1 }));
      const before = (a: { value: number }, b: { value: number }) => a.value < b.value;
      const heap = new Heap<(typeof items)[number]>(before);
      for (const item of items) heap.push(item);
      for (const item of items) if (!item.stays) heap.remove(item);
      const sorted = items.flatMap(({ value, stays }) => (stays ? [value] : [])).toSorted((a, b) => a - b);
      expect(Array.from(ascending(heap, before), ({ value }) => value)).toEqual(sorted);
      expect(sorted.map(() => heap.pop()?.value)).toEqual(sorted);
    }),
  );
});
