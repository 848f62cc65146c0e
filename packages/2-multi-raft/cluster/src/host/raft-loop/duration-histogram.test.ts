import { expect, test } from 'vitest';
import { DurationHistogram } from './duration-histogram.js';

test('durations are counted in each bucket whose bound they do not exceed', () => {
  const histogram = new DurationHistogram();
  for (const seconds of [0, 0.001, 0.0011, 3, 60]) histogram.add(seconds);
  const counts = new Map(histogram.buckets.map(({ bound, count }) => [bound, count]));
  expect(counts.get(0.0005)).toBe(1);
  expect(counts.get(0.001)).toBe(2);
  expect(counts.get(0.0025)).toBe(3);
  expect(counts.get(2.5)).toBe(3);
  expect(counts.get(10)).toBe(4);
  expect(counts.get(Number.POSITIVE_INFINITY)).toBe(5);
  expect(histogram.count).toBe(5);
  expect(histogram.sum).toBeCloseTo(63.0021);
});
