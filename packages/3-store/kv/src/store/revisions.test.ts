import { expect, test } from 'vitest';
import { revisionAfterLoss, revisionFloor } from './revisions.js';

const NOW = Date.UTC(2027, 0);

test('each restore gets a higher revision than the last, even a millisecond later', () => {
  const backups = [1, 3_000_000_007];
  let seen = Math.max(...backups);
  for (const [ms, backup] of [0, 0, 2, 1, 4, 2, 0].entries()) {
    const revision = revisionAfterLoss(backups[backup]!, revisionFloor(NOW + ms));
    expect(revision).toBeGreaterThan(seen);
    seen = revision + 999;
    backups.push(seen);
  }
});

test('a clock that is behind the data still gives a higher revision', () => {
  const revision = revisionFloor(NOW);
  expect(revisionAfterLoss(revision, revisionFloor(NOW - 60_000))).toBe(revision + 1_000_000_000);
});

test('a clock that would exhaust the safe integers is refused', () => {
  expect(Number.isSafeInteger(revisionFloor(Date.UTC(2200, 0)) + 1e15)).toBe(true);
  expect(() => revisionFloor(Date.UTC(2201, 0))).toThrow(/2201.*Set the clock/);
});
