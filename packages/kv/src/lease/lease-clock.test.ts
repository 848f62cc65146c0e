import { NO_DEADLINE } from '@flotilla/protocol/internal';
import { describe, expect, test } from 'vitest';
import { KvStore } from '../store/kv-store.js';
import { LeaseClock } from './lease-clock.js';

/** A lease that is granted at time 0, while the log has a backlog. `pass` applies the checkpoints that are due. */
function grantInBacklog(ttlMs: number, slowUntil: number) {
  const store = new KvStore();
  const clock = new LeaseClock(1, store, 0, () => true);
  const lease = store.leases.grant(1, 7, ttlMs);
  clock.slowUntil = slowUntil;
  clock.granted(lease, 0);
  const pass = (now: number): string[] => {
    const due = clock.takeDue(now);
    for (const operation of due) if (operation.kind === 'leaseCheckpoint') store.leases.checkpoint(operation);
    clock.settled(true);
    return due.map(({ kind }) => kind);
  };
  return { clock, lease, pass };
}

describe('while the log has a backlog', () => {
  test('a late keep-alive does not wait for the log', () => {
    const { clock, lease, pass } = grantInBacklog(10_000, 20_000);
    pass(8_000);
    expect(clock.keepAlive(lease, 8_000)).toBe('none');
  });

  test('a lease that is not kept alive expires on time', () => {
    const { clock, pass } = grantInBacklog(10_000, 20_000);
    expect(clock.nextDue()).toBe(10_000);
    expect(pass(10_000)).toEqual(['leaseExpire']);
  });

  test('a quiet lease gets its deadline when the backlog ends', () => {
    const { clock, lease, pass } = grantInBacklog(10_000, 7_000);
    expect(clock.nextDue()).toBe(7_000);
    pass(7_000);
    expect(lease.deadline).toBe(clock.timeAt(10_000));
  });

  test('a long lease gets its deadline, so that an election does not restart it', () => {
    const { clock, lease, pass } = grantInBacklog(3_600_000, 60_000);
    pass(30_000);
    expect(lease.deadline).toBe(clock.timeAt(3_600_000));
  });
});

describe('before a slow write', () => {
  function withDeadline() {
    const granted = grantInBacklog(10_000, -Infinity);
    granted.pass(500);
    granted.clock.slowUntil = 20_000;
    return granted;
  }

  test('a first keep-alive does not undo the drop of a deadline', () => {
    const { clock, lease, pass } = withDeadline();
    expect(clock.dropDeadlines(3_000)).toBe(true);
    expect(clock.keepAlive(lease, 3_000)).toBe('next');
    pass(3_000);
    expect(lease.deadline).toBe(NO_DEADLINE);
  });

  test('a lease whose keep-alive is late loses its deadline, and gains no time', () => {
    const { clock, lease, pass } = withDeadline();
    expect(clock.dropDeadlines(7_000)).toBe(true);
    pass(7_000);
    expect(lease.deadline).toBe(NO_DEADLINE);
    expect(clock.nextDue()).toBe(10_000);
  });
});
