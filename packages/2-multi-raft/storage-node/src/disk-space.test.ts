import { expect, test } from 'vitest';
import { inBytes } from './disk-space.js';

test.each([
  [{ bsize: 1_048_576, frsize: 4_096 }, 4_096],
  [{ bsize: 512, frsize: 0 }, 512],
  [{ bsize: 512 }, 512],
])('blocks are counted in frsize where the runtime gives it: %o', (sizes, unit) => {
  expect(inBytes({ bavail: 3, blocks: 10, ...sizes })).toEqual({ freeBytes: 3 * unit, sizeBytes: 10 * unit });
});
