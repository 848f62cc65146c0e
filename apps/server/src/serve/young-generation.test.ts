import { expect, test } from 'vitest';
import { growthFactor } from './young-generation.js';

test('a semi-space doubles until it has 16 MiB', () => {
  expect([0.98, 7.9, 15.7, 31.5].map((mebibytes) => growthFactor(mebibytes * 1_048_576))).toEqual([2, 2, 1, 1]);
});
