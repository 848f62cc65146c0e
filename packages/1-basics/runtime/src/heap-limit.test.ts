import { expect, test } from 'vitest';
import { oldGenerationBytes } from './heap-limit.js';

const MIB = 1_048_576;
const oldMiB = (flags: string, limit: number, memory?: number): number =>
  oldGenerationBytes({ flags, limitBytes: limit * MIB, hostBytes: memory && memory * MIB }) / MIB;

// The limits are those that Node 26 and Deno 2.9 report.
test.each([
  ['', 4_192, 4_096],
  ['--max-old-space-size=100', 196, 100],
  ['--max-old-space-size=500 --max_old_space_size="100"', 196, 100],
  ['--max-old-space-size-percentage 1.25 --max-old-space-size=100', 396, 300],
  ['--max-heap-size=300', 300, 252],
  ['--max-heap-size=200 --max-semi-space-size=20', 200, 104],
  ['--max-semi-space-size=256', 4_864, 4_096],
  ['--max-old-space-size=8000', 4_192, 4_096],
])('on Node with "%s", a limit of %d MiB leaves %d MiB for data', (flags, limit, old) => {
  expect(oldMiB(flags, limit, 24_000)).toBe(old);
});

test.each([
  ['', 4_192, 24_000, 4_096],
  ['', 4_192, undefined, 4_096],
  ['', 146, 24_000, 50],
  ['', 100, 24_000, 40],
  ['deno\0run\0--v8-flags=--max-heap-size=300\0', 300, 24_000, 252],
  ['deno\0run\0--v8-flags=--max-old-space-size=100,--max-semi-space-size=128\0', 484, 24_000, 100],
])('on Deno with %j, a limit of %d MiB in %s MiB leaves %d MiB for data', (flags, limit, memory, old) => {
  expect(oldMiB(flags, limit, memory)).toBe(old);
});
