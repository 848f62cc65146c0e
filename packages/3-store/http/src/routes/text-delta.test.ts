import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { textDelta } from './text-delta.js';

test('a delta gives the later text, in whole characters', async () => {
  const unit = fc.constantFrom('a', '😀', '😁', '🈀', 'b'.repeat(20), '😀'.repeat(12));
  const texts = fc.string({ unit, maxLength: 8 });
  await fc.assert(
    fc.property(texts, texts, (earlier, later) => {
      const pieces = textDelta(earlier, later).map((each) =>
        typeof each === 'string' ? each : earlier.slice(...each),
      );
      expect(pieces.join('')).toBe(later);
      expect(pieces.every((each) => each.isWellFormed())).toBe(true);
    }),
  );
});

test('what lies between two changes is not sent', () => {
  const middle = Array.from({ length: 100 }, (_, at) => at).join();
  expect(textDelta(`9 ${middle}`, `10 ${middle}!`)).toEqual(['10', [1, middle.length + 2], '!']);
});
