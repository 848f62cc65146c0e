import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Heap } from './heap.js';

test('a heap lists its items in order after any were removed, and keeps them', () => {
  fc.assert(
    fc.property(fc.array(fc.record({ value: fc.nat(20), stays: fc.boolean() }), { maxLength: 60 }), (inputs) => {
      const items = inputs.map((input) => ({ ...input, slot: -1 }));
      const heap = new Heap<(typeof items)[number]>((a, b) => a.value < b.value);
      for (const item of items) heap.push(item);
      for (const item of items) if (!item.stays) heap.remove(item);
      const sorted = items.flatMap(({ value, stays }) => (stays ? [value] : [])).toSorted((a, b) => a - b);
      expect(Array.from(heap.ascending(), ({ value }) => value)).toEqual(sorted);
      expect(sorted.map(() => heap.pop()?.value)).toEqual(sorted);
    }),
  );
});
