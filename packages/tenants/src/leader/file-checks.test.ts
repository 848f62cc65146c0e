import { expect, test } from 'vitest';
import { FileChecks } from './file-checks.js';

/** A follower with one large tenant. `awaited` and `beside` count the checks before and beside a run. */
function follower() {
  const seen = { nowMs: 0, awaited: 0, beside: 0, isDoubted: false };
  const record = { pages: 5_000, version: 1 };
  const replica = {
    isOpen: true,
    isCaughtUp: true,
    largeTenantChanges: new Map(),
    directory: { get: () => record },
    large: { isUnfinished: () => false },
    files: { doubt: () => (seen.isDoubted = true), isDoubted: () => seen.isDoubted, pathsOf: () => ({ file: 'a' }) },
  };
  const member = { runtime: { now: () => seen.nowMs }, replicas: { all: () => [replica] } };
  const mending = { mend: async () => void seen.awaited++, check: async () => void seen.beside++ };
  const checks = new FileChecks(member as never, mending as never);
  /** Returns how often the sweep has checked the tenant. */
  const pass = (seconds: number, changesPerSecond: number) => {
    let sweeps = 0;
    for (let second = 0; second < seconds; second++, seen.nowMs += 1_000) {
      replica.largeTenantChanges.set('a', changesPerSecond);
      checks.checkAhead();
      if (seen.isDoubted) sweeps++;
      seen.isDoubted = false;
    }
    return sweeps;
  };
  const lead = (run = async () => ({})) => checks.run({ key: 'a', replica, record } as never, run as never);
  return { seen, pass, lead };
}

test('a follower checks a busy tenant each minute, so that a new leader checks it only beside its first calls', async () => {
  const { seen, pass, lead } = follower();
  expect(pass(150, 5)).toBe(3);
  pass(2, 0);
  await lead();
  expect(seen).toMatchObject({ awaited: 0, beside: 1 });
});

test('a new leader checks a tenant before its first call if that is no longer busy', async () => {
  const { seen, pass, lead } = follower();
  pass(10, 5);
  pass(5, 0);
  await lead();
  expect(seen).toMatchObject({ awaited: 1, beside: 0 });
});
