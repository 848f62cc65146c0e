import { expect, test } from 'vitest';
import { backoffMs } from './backoff.js';

test('each delay doubles, up to the maximum', () => {
  const waits = [1, 2, 3, 4, 5, 1_000].map((failures) => backoffMs({ firstMs: 100, maxMs: 1_000 }, failures));
  expect(waits).toEqual([100, 200, 400, 800, 1_000, 1_000]);
});
