import { utf8Encode } from '@flotilla/bytes/internal';
import { decodeRaftBatch } from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { ReadLease, suspendAwareClock } from '../src/host/group/read-lease.js';
import { RaftWorld } from './world/raft-world.js';

const RULES = { leaseReads: true };

describe('a read lease', () => {
  test('lasts 90% of an election timeout minus one tick, from the start of its heartbeat round', () => {
    let nowMs = 1_000;
    const lease = new ReadLease({ enabled: true, electionTicks: 10, tickMs: 50, now: () => nowMs });
    expect(lease.isHeld(3)).toBe(false);
    lease.confirmed(3, 900);
    nowMs = 900 + 404;
    expect([lease.isHeld(3), lease.isHeld(2), lease.isHeld(4)]).toEqual([true, false, false]);
    nowMs = 900 + 405;
    expect(lease.isHeld(3)).toBe(false);
  });

  test('is not shortened by a late confirmation of an older round, but ends on a term change, conf change or transfer', () => {
    const lease = new ReadLease({ enabled: true, electionTicks: 10, tickMs: 50, now: () => 1_000 });
    lease.confirmed(3, 900);
    lease.confirmed(3, 100);
    expect(lease.isHeld(3)).toBe(true);
    lease.end();
    expect(lease.isHeld(3)).toBe(false);
    lease.confirmed(3, 950);
    expect(lease.isHeld(3)).toBe(true);
    lease.forbid(3);
    lease.confirmed(3, 960);
    expect(lease.isHeld(3)).toBe(false);
    lease.confirmed(4, 970);
    expect(lease.isHeld(4)).toBe(true);
  });
});

describe('the lease clock', () => {
  /** A computer whose monotonic clock and wall clock are set by the test. */
  function computer() {
    const clocks = { now: 100, wall: 1_700_000_000_000 };
    const clock = suspendAwareClock({ now: () => clocks.now, wallClock: () => clocks.wall });
    const pass = (ms: number, wallMs = ms): number => {
      clocks.now += ms;
      clocks.wall += wallMs;
      return clock();
    };
    return { clock, pass };
  }

  test('includes time during which the computer was suspended, so that a lease expires during a suspension', () => {
    const { clock, pass } = computer();
    const lease = new ReadLease({ enabled: true, electionTicks: 10, tickMs: 50, now: clock });
    lease.confirmed(3, clock());
    pass(100);
    expect(lease.isHeld(3)).toBe(true);
    pass(1, 60_000);
    expect(lease.isHeld(3)).toBe(false);
  });

  test('is monotonic, even if the wall clock goes back', () => {
    const { pass } = computer();
    expect(pass(50)).toBe(150);
    expect(pass(50, -3_600_000)).toBe(200);
    expect(pass(50)).toBe(250);
  });
});

describe('lease reads', () => {
  test('need no message while the lease lasts', async () => {
    const world = await RaftWorld.of(3, [1], { rules: RULES });
    const leader = await world.elect(1, 1);
    await world.settle(leader.groups.proposeToGroup(1, utf8Encode('a')));
    await world.settle(leader.groups.readIndex(1));
    world.network.record = true;
    for (let at = 0; at < 20; at++) {
      const before = world.virtual.now();
      await world.settle(leader.groups.readIndex(1));
      expect(world.virtual.now()).toBe(before);
    }
    const sent = world.network.sent.flatMap(({ frame }) => decodeRaftBatch(frame).messages);
    expect(sent.filter(({ context }) => context > 0)).toEqual([]);
  });

  test('stop before another leader can be elected, however the leader is partitioned', async () => {
    let longestMs = 0;
    for (let seed = 1; seed <= 12; seed++) {
      const world = await RaftWorld.of(3, [1], { rules: RULES, seed });
      const leader = await world.elect(1, 1);
      await world.settle(leader.groups.proposeToGroup(1, utf8Encode('a')));
      let servedMs = 0;
      let stopped = false;
      const read = (): void => {
        if (stopped) return;
        void leader.groups.readIndex(1).then(
          () => (servedMs = world.virtual.now()),
          () => undefined,
        );
        leader.runtime.setTimer(3, read);
      };
      read();
      await world.virtual.advance(2_000 + seed * 17);
      for (const other of [2, 3]) world.network.cut(1, other);
      const cutMs = world.virtual.now();
      await world.until(() => [2, 3].some((id) => world.node(id).leads(1)), 5_000);
      const electedMs = world.virtual.now();
      await world.virtual.advance(2_000);
      stopped = true;
      longestMs = Math.max(longestMs, servedMs - cutMs);
      expect(servedMs).toBeLessThan(electedMs);
    }
    expect(longestMs).toBeGreaterThan(100);
  });

  test('a restarted voter grants no vote for an election timeout, because it may have supported a lease', async () => {
    for (const leaseReads of [true, false]) {
      const world = await RaftWorld.of(3, [1], { rules: { leaseReads, preVote: false } });
      const leader = await world.elect(1, 1);
      await world.settle(leader.groups.proposeToGroup(1, utf8Encode('a')));
      await world.virtual.advance(1_000);
      // Node 3 has not heard from the leader for long. Node 2 has just supported its lease, and forgets that.
      world.network.cut(1, 3);
      await world.virtual.advance(450);
      await world.settle(leader.groups.readIndex(1));
      world.node(2).crash();
      world.network.cut(1, 2);
      await world.node(2).start();
      world.node(3).groups.campaign(1);
      await world.virtual.advance(100);
      expect(world.node(3).leads(1)).toBe(!leaseReads);
      await world.until(() => [2, 3].some((id) => world.node(id).leads(1)), 10_000);
    }
  });

  test('are disabled for the rest of the term after a leadership transfer was attempted', async () => {
    const world = await RaftWorld.of(3, [1], { rules: RULES });
    const leader = await world.elect(1, 1);
    await world.settle(leader.groups.proposeToGroup(1, utf8Encode('a')));
    await world.settle(leader.groups.readIndex(1));
    world.network.cut(1, 2);
    const { term } = leader.groups.status(1);
    await world.outcome(leader.groups.transferLeadership(1, 2));
    expect(leader.groups.status(1)).toMatchObject({ role: 'leader', term });
    for (let at = 0; at < 3; at++) {
      const before = world.virtual.now();
      await world.settle(leader.groups.readIndex(1));
      expect(world.virtual.now()).toBeGreaterThan(before);
    }
  });

  test('keep idle groups ticking, and followers remember a leader whose host is suspected', async () => {
    const world = await RaftWorld.of(3, [1], { rules: RULES, quiescence: true });
    await world.elect(1, 1);
    await world.virtual.advance(30_000);
    world.node(2).groups.hostChanged(1, 'dead');
    expect(world.node(2).groups.status(1)).toMatchObject({ leader: 1, quiescent: false });
  });
});
