import { expect, test } from 'vitest';
import { openScaleFor, threadCountsFor } from './member-limits.js';

test.for([
  { mib: 256, cores: 64, usual: 3, most: 3 },
  { mib: 512, cores: 64, usual: 4, most: 4 },
  { mib: 64_000, cores: 64, usual: 8, most: 64 },
  { mib: 2_048, cores: 2, usual: 4, most: 16 },
  { mib: undefined, cores: 64, usual: 4, most: 4 },
])('a member with $mib MiB and $cores cores has $usual to $most threads', ({ mib, cores, usual, most }) => {
  expect(threadCountsFor(mib && mib * 1_048_576, cores)).toEqual({ usual, most });
});

test('each GiB of memory lets more tenants stay open, up to 8 GiB, unless a container may have less', () => {
  expect([undefined, 2 ** 29, 3 * 2 ** 30, 2 ** 36].map((totalBytes) => openScaleFor({ totalBytes }))).toEqual([
    1, 1, 3, 8,
  ]);
  expect(openScaleFor({ totalBytes: 2 ** 36, mayHideLimit: true })).toBe(1);
});
