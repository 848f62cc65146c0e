import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { evenCut, weightOf } from './keyspace-cut.js';

const sharesOf = (weights: readonly number[]) => weights.map((weight, at) => ({ keyspace: 10 * at, weight }));

test('the cut is the most even one that keeps keyspaces whole', async () => {
  await fc.assert(
    fc.property(fc.array(fc.nat(50), { maxLength: 8 }), fc.nat(100), (weights, rest) => {
      const shares = sharesOf(weights);
      const reliefOf = (leaving: number) => Math.min(leaving, rest + weightOf(shares) - leaving);
      const runs = shares.flatMap((_, first) => shares.map((__, last) => weightOf(shares.slice(first, last + 1))));
      const { keyspaces: { from, to } = { from: 0, to: 0 }, relief = 0 } = evenCut(shares, rest) ?? {};
      expect(relief).toBe(Math.max(0, ...runs.map(reliefOf)));
      expect(reliefOf(weightOf(shares.filter(({ keyspace }) => keyspace >= from && keyspace < to)))).toBe(relief);
    }),
  );
});

test('a group with one keyspace and nothing else is not cut', () => {
  expect(evenCut(sharesOf([1_000]), 0)).toBeUndefined();
});
