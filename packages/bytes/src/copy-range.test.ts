import fc from 'fast-check';
import { expect, test } from 'vitest';
import { copyRange } from './index.js';

test('a short, long or whole range is copied, and nothing else changes', () => {
  const source = Uint8Array.from({ length: 80 }, (_, at) => at + 1);
  fc.assert(
    fc.property(fc.nat(80), fc.nat(80), fc.nat(10), (start, most, at) => {
      const length = Math.min(most, source.length - start);
      const [target, expected] = [new Uint8Array(100), new Uint8Array(100)];
      copyRange(source, start, length, target, at);
      expected.set(source.subarray(start, start + length), at);
      expect(target).toEqual(expected);
    }),
    { seed: 1, examples: [[0, 80, 3]] },
  );
});
