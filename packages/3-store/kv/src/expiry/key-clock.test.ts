import { describe, expect, test } from 'vitest';
import { type ClockReadings, KeyClock } from './key-clock.js';

const HOUR = 3_600_000;
/** The wall clocks of nodes 1 to 3 at the time 0. They need not agree. */
const ORIGINS = [10 * HOUR, 20 * HOUR, 30 * HOUR];

/** @param moved - How far the wall clock of each voter is beyond its origin; undefined: it does not answer */
function readings(...moved: (number | undefined)[]): ClockReadings {
  const clocks = moved.flatMap((ms, at) =>
    ms === undefined ? [] : [[at + 1, { lowMs: ORIGINS[at]! + ms, highMs: ORIGINS[at]! + ms }] as const],
  );
  return { now: 0, voters: moved.map((_, at) => at + 1), clocks: new Map(clocks) };
}

const newClock = (): KeyClock =>
  new KeyClock(
    1,
    100,
    ORIGINS.map((wallClockMs, at) => ({ node: at + 1, wallClockMs })),
  );

function timeAfter(...rounds: ClockReadings[]): number {
  const clock = newClock();
  for (const round of rounds) clock.confirm(round, () => true);
  return clock.timeAt(0);
}

test.each([
  [[9_000], 9_000],
  [[-HOUR], 100],
  [[HOUR, 9_000, 9_000], 9_000],
  [[-HOUR, 9_000, 9_000], 9_000],
  [[9_000, HOUR, undefined], 9_000],
  [[HOUR, 9_000], 9_000],
])('wall clocks that have moved by %j prove the time %d', (moved, timeMs) => {
  expect(timeAfter(readings(...moved))).toBe(timeMs);
});

test('a missing voter matters only if the others disagree', () => {
  expect(newClock().undecidedMs(readings(9_000, 9_000, undefined))).toBe(0);
  expect(newClock().undecidedMs(readings(9_000, -HOUR, undefined))).toBe(8_900);
});

describe('if the voters that answer have no origins, and clocks that are hours ahead', () => {
  const clockWithOriginsOf = (...nodes: number[]): KeyClock =>
    new KeyClock(
      2,
      100,
      nodes.map((node) => ({ node, wallClockMs: 10 * HOUR })),
    );

  test.each([
    ['a voter with an origin says how much time has passed', [1, 4], 9_000, 9_000],
    ['the same holds if it has the only origin', [1], 9_000, 9_000],
    ['no time has passed if that voter is silent', [1, 4], undefined, 100],
    ['no time has passed if all nodes with origins have left', [4, 5], undefined, 100],
    ['the origin of a restore counts for all', [0], undefined, 10 * HOUR + 9_000],
  ])('%s', (_title, nodes, movedMs, timeMs) => {
    const clock = clockWithOriginsOf(...nodes);
    clock.confirm(readings(movedMs, 9_000, 9_000), () => true);
    expect(clock.timeAt(0)).toBe(timeMs);
  });

  test('the leader waits for a voter with an origin, but not for a node that has left', () => {
    const silent = readings(undefined, 9_000, 9_000);
    expect(clockWithOriginsOf(1, 4).undecidedMs(silent)).toBeGreaterThan(HOUR);
    expect(clockWithOriginsOf(4, 5).undecidedMs(silent)).toBe(0);
  });
});

test('downtime that could not be proven is not counted later, against keys that were written since', () => {
  expect(timeAfter(readings(9_000, -HOUR, undefined), readings(9_000, 9_000, 9_000))).toBe(100);
});

test('a single wall clock that is set back and then corrected ends nothing early', () => {
  expect(timeAfter(readings(100), readings(-HOUR), readings(100))).toBe(100);
});

test('the clock is confirmed only once its origins are proposed, and until the wall clock moves against it', () => {
  const clock = newClock();
  clock.confirm(readings(0), () => false);
  expect(clock.isConfirmed(0, 10 * HOUR)).toBe(false);
  clock.confirm(readings(0), () => true);
  expect([0, 500, 1_000].map((ms) => clock.isConfirmed(500, 10 * HOUR + ms))).toEqual([false, true, false]);
});
