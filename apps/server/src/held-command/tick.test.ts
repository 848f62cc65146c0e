import { expect, test } from 'vitest';
import { isTaken } from './tick.js';

test.each([
  ['later in the same minute', 601, 659, true],
  ['the next minute, after a late start', 644, 660, false],
  ['a few seconds apart, around the full minute', 657, 662, true],
  ['a clock that is two minutes behind', 720, 600, true],
  ['after a clock that was a day ahead', 87_000, 660, false],
  ['after a record that is not a time', Number.NaN, 660, false],
])('a tick of one minute: %s', (_, lastS, nowS, expected) => {
  expect(isTaken({ periodMs: 60_000, startedAt: nowS * 1_000 }, lastS * 1_000)).toBe(expected);
});
