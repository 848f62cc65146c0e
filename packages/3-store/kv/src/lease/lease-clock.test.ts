import { NO_DEADLINE } from '@flotilla/protocol/internal';
import { describe, expect, test } from 'vitest';
import { KvStore } from '../store/kv-store.js';
import { LeaseClock } from './lease-clock.js';
import { LogBacklog } from './log-backlog.js';

/** A leader that takes over at `since`. `pass` applies the checkpoints that are due, and `write` is a slow write. */
function lead(store: KvStore, since: number, pausedMs = () => 0) {
  const backlog = new LogBacklog();
  const clock = new LeaseClock(since + 1, store.leases, backlog, since, pausedMs);
  const pass = (now: number): string[] => {
    const due = clock.takeDue(now);
    for (const operation of due) if (operation.kind === 'leaseCheckpoint') store.leases.checkpoint(operation);
    store.leases.noteApplied(now);
    clock.settled(true);
    return due.map(({ kind }) => kind);
  };
  const write = (now: number, endsAt: number): boolean => {
    backlog.add((endsAt - now) / 2, 0, () => now);
    return clock.beforeSlowWrite(now);
  };
  const grant = (id: number, ttlMs: number, now: number) => {
    const lease = store.leases.grant(1, id, ttlMs);
    clock.granted(lease, now);
    return lease;
  };
  return { store, backlog, clock, pass, write, grant };
}

function grantInBacklog(ttlMs: number, endsAt: number) {
  const leader = lead(new KvStore(), 0);
  leader.write(0, endsAt);
  return { ...leader, lease: leader.grant(7, ttlMs, 0) };
}

function withDeadline(ttlMs = 10_000) {
  const leader = lead(new KvStore(), 0);
  const lease = leader.grant(7, ttlMs, 0);
  leader.pass(500);
  return { ...leader, lease };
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

  test.for([
    [3_600_000, 60_000, 30_000],
    [120_000, 600_000, 60_000],
  ] as const)('a lease of %i ms gets its deadline before a backlog of %i ms ends', ([ttlMs, endsAt, dueAt]) => {
    const { clock, lease, pass } = grantInBacklog(ttlMs, endsAt);
    expect(clock.nextDue()).toBe(dueAt);
    pass(dueAt);
    expect(lease.deadline).toBe(clock.timeAt(ttlMs));
  });
});

describe('before a slow write', () => {
  test('a first keep-alive does not undo the drop of a deadline', () => {
    const { clock, lease, pass, write } = withDeadline();
    expect(write(3_000, 20_000)).toBe(true);
    expect(clock.keepAlive(lease, 3_000)).toBe('next');
    pass(3_000);
    expect(lease.deadline).toBe(NO_DEADLINE);
  });

  test('a lease whose keep-alive is late loses its deadline, and gains no time behind younger ones', () => {
    const { clock, lease, pass, write, grant } = withDeadline();
    expect(write(7_000, 20_000)).toBe(true);
    grant(8, 10_000, 7_000);
    pass(7_000);
    expect(lease.deadline).toBe(NO_DEADLINE);
    expect(clock.nextDue()).toBe(10_000);
    expect(pass(10_000)).toEqual(['leaseExpire']);
  });

  test('a lease that has long been silent keeps its deadline', () => {
    expect(withDeadline(600_000).write(594_000, 596_000)).toBe(false);
  });
});

describe('a new leader that must make a slow write', () => {
  test('confirms keep-alives of a live holder without an entry behind that write', () => {
    const { store, lease } = withDeadline();
    const { clock, pass, write } = lead(store, 1_000);
    expect(write(1_000, 31_000)).toBe(true);
    pass(1_000);
    expect([3_300, 6_600, 27_000].map((now) => clock.keepAlive(lease, now))).toEqual(['none', 'none', 'none']);
    expect(clock.keepAlive(lease, 32_000)).toBe('next');
  });

  test('gives a lease without a deadline one first, however long that lease is', () => {
    const { store, lease } = grantInBacklog(600_000, 20_000);
    const { clock, pass, write } = lead(store, 1_000);
    expect(write(1_000, 31_000)).toBe(true);
    pass(1_000);
    expect(lease.deadline).toBe(clock.timeAt(601_000));
  });

  test('does not postpone a deadline that an earlier leader has postponed', () => {
    const { store, lease } = withDeadline();
    const deadlines = [1_000, 2_000, 6_000, 9_000].map((since) => {
      const { pass, write } = lead(store, since);
      write(since, since + 2_000);
      pass(since);
      return lease.deadline;
    });
    expect(deadlines).toEqual([15_001, 15_001, 15_001, 15_001]);
  });
});

/** An election in each second, whose first commit takes 400 ms. */
function electAgainAndAgain(store: KvStore, from: number, until: number) {
  for (let since = from; since < until; since += 1_000) {
    const { clock } = lead(store, since);
    for (const operation of clock.takeDue(since))
      if (operation.kind === 'leaseCheckpoint') store.leases.checkpoint(operation);
    store.leases.noteApplied(since + 400);
  }
}

test('a lease ends on time, however much the time of its group has lost in elections', () => {
  const { store } = withDeadline(600_000);
  electAgainAndAgain(store, 1_000, 599_000);
  const { pass } = lead(store, 599_000);
  expect(pass(599_900)).not.toContain('leaseExpire');
  expect(pass(600_100)).toContain('leaseExpire');
});

test('the log gets that end too, for a replica that restarts', () => {
  const { store, lease } = withDeadline(600_000);
  electAgainAndAgain(store, 1_000, 500_000);
  expect(lease.deadline - lead(store, 500_000).clock.timeAt(500_000)).toBeLessThan(100_000 + 13_000);
});

test('a young lease loses its deadline before a write that would outlast it on the slowest links', () => {
  const { clock, lease, pass, backlog } = withDeadline(30_000);
  backlog.add(0, 1_000_000, () => 2_000);
  expect(clock.beforeSlowWrite(2_000)).toBe(true);
  pass(2_000);
  expect(lease.deadline).toBe(NO_DEADLINE);
});

test('elections add nothing to a lease that came with a snapshot', () => {
  const { leases } = withDeadline(200_000).store;
  const store = new KvStore();
  for (const lease of leases.pinned()) store.leases.load(lease);
  store.leases.time = { loggedMs: leases.time.loggedMs };
  store.leases.noteApplied(500);
  electAgainAndAgain(store, 1_000, 199_000);
  const { pass } = lead(store, 199_000);
  expect(pass(199_900)).not.toContain('leaseExpire');
  expect(pass(200_100)).toContain('leaseExpire');
});

test('a keep-alive that a postponed deadline has covered counts, although the time of the group has fallen behind', () => {
  const { store, lease } = withDeadline();
  const first = lead(store, 1_000);
  first.write(1_000, 30_000);
  first.pass(1_000);
  electAgainAndAgain(store, 2_000, 8_000);
  const covered = lease.deadline - lease.ttlMs - lead(store, 8_000).clock.timeAt(8_000) + 8_000;
  electAgainAndAgain(store, 8_000, 50_000);
  expect(store.leases.ownEndOf(lease)).toBeGreaterThanOrEqual(covered + lease.ttlMs);
  expect(store.leases.ownEndOf(lease)).toBeLessThan(Infinity);
});

test('the leader that has postponed a deadline ends the lease on time if no keep-alive comes', () => {
  const { store } = withDeadline();
  const { pass, write } = lead(store, 1_000);
  write(1_000, 30_000);
  pass(1_000);
  expect(pass(9_900)).not.toContain('leaseExpire');
  expect(pass(10_100)).toContain('leaseExpire');
});

test.for([
  [20_000, 0, 'none'],
  [29_000, 0, 'next'],
  [20_000, 9_000, 'next'],
] as const)(
  'a postponed deadline covers a keep-alive only with a margin for the clocks of others: at %i ms, after pauses of %i ms',
  ([now, pausedMs, awaited]) => {
    const { store, lease } = withDeadline();
    let paused = 0;
    const { clock, pass, write } = lead(store, 1_000, () => paused);
    write(1_000, 30_000);
    pass(1_000);
    paused = pausedMs;
    expect(clock.keepAlive(lease, now)).toBe(awaited);
  },
);

test('after a split, a deadline can still be postponed, and is still counted from its own checkpoint', () => {
  const { store, lease } = withDeadline();
  const child = new KvStore();
  child.leases.inherit(lease);
  const inherited = child.leases.get(lease.keyspace, lease.id)!;
  expect([inherited.mayBePostponed, child.leases.ownEndOf(inherited)]).toEqual([true, store.leases.ownEndOf(lease)]);
});
