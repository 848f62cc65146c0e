import { expect, test } from 'vitest';
import { skipLateRetry } from './backoff.js';

test('no retry starts in the last tenth of a short timeout, or the last 200 ms of a long one', () => {
  expect(skipLateRetry(40, 150, 1_000)).toBe(40);
  expect(skipLateRetry(40, 130, 1_000)).toBeGreaterThan(130);
  expect(skipLateRetry(40, 250, 60_000)).toBe(40);
  expect(skipLateRetry(40, 230, 60_000)).toBeGreaterThan(230);
  expect(skipLateRetry(40, Infinity, Infinity)).toBe(40);
});
