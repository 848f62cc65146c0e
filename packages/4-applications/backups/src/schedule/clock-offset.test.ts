import { expect, test } from 'vitest';
import { clockOffsetMs } from './clock-offset.js';

const HOUR = 3_600_000;
const ahead = (ms: number, tookMs = 10) => ({ theirs: ms, askedAt: 0, answeredAt: tookMs });

test.each([
  ['clocks that nearly agree change nothing', [ahead(900), ahead(-900)], ahead(-1_500), 0],
  ['a slow answer is no wrong clock', [ahead(20_000, 30_000), ahead(20_000, 30_000)], undefined, 0],
  ['one other wrong member is outvoted', [ahead(-HOUR), ahead(0)], undefined, 0],
  ['a wrong store is outvoted', [ahead(0), ahead(0)], ahead(HOUR), 0],
  ['two members outvote this one', [ahead(HOUR), ahead(HOUR)], undefined, HOUR],
  ['the store decides for a single member, and its seconds are rounded up', [], ahead(-HOUR), 1_000 - HOUR],
  ['of two members, the later clock counts', [ahead(HOUR)], undefined, HOUR],
])('%s', (_, others, store, offsetMs) => {
  expect(clockOffsetMs(others, store)).toBe(offsetMs);
});
