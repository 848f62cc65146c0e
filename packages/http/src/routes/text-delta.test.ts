import fc from 'fast-check';
import { expect, test } from 'vitest';
import { textDelta } from './text-delta.js';

test('a delta gives the later text, and holds whole characters', () => {
  const texts = fc.string({ unit: fc.constantFrom('a', 'b', '😀', '😁', '🈀'), maxLength: 6 });
  fc.assert(
    fc.property(texts, texts, (earlier, later) => {
      const { start, end, text } = textDelta(earlier, later);
      expect(earlier.slice(0, start) + text + earlier.slice(end)).toBe(later);
      expect(text.isWellFormed()).toBe(true);
    }),
  );
});
