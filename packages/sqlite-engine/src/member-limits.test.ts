import { expect, test } from 'vitest';
import { threadCountFor } from './member-limits.js';

test('the threads of a member follow its memory and its cores', () => {
  const MIB = 1_048_576;
  expect([256, 512, 64_000].map((mib) => threadCountFor(mib * MIB, 64))).toEqual([3, 4, 8]);
  expect([threadCountFor(64_000 * MIB, 2), threadCountFor(undefined, 64)]).toEqual([4, 4]);
});
