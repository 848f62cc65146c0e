import { encodeCommand } from '@flotilla/protocol/internal';
import { describe, expect, test } from 'vitest';
import { KEY, LeaseWorld, TTL_MS } from './lease-world.js';
import { RawClient } from './raw-client.js';

const YEAR_MS = 31_536_000_000;

describe('leases in a cluster', () => {
  test('a lease without keep-alives expires after its TTL, with its keys, on every replica', async () => {
    const leases = await LeaseWorld.start(1);
    await leases.leased(7);
    await leases.pass(TTL_MS - 500);
    expect(await leases.isThere()).toBe(true);
    await leases.pass(1_000);
    expect(await leases.isThere()).toBe(false);
    expect(await leases.keepAlive(7)).toEqual({ kind: 'leaseKeepAlive', ttlMs: [0] });
    const hashes = leases.world.all.map(({ groups }) => groups.machine(1)?.stateHash());
    expect(new Set(hashes).size).toBe(1);
  });

  test('keep-alives of many leases share one message, and write nothing to the log once they are regular', async () => {
    const leases = await LeaseWorld.start(2);
    const ids = Array.from({ length: 1_000 }, (_, at) => at + 1);
    for (let at = 0; at < ids.length; at += 100) {
      const success = ids.slice(at, at + 100).map((lease) => ({ kind: 'leaseGrant', lease, ttlMs: TTL_MS }) as const);
      await leases.write({ kind: 'txn', compares: [], success, failure: [] });
    }
    await leases.leased(2_000);
    let entries = 0;
    for (let round = 0; round < 8; round++) {
      if (round === 2) entries = leases.entries;
      await leases.pass(TTL_MS / 3);
      expect(await leases.keepAlive(...ids, 2_000, 3_000)).toEqual({
        kind: 'leaseKeepAlive',
        ttlMs: [...ids.map(() => TTL_MS), TTL_MS, 0],
      });
    }
    expect(leases.entries).toBe(entries);
  });

  test.each([
    ['crash', 1_500],
    ['transfer', 1_500],
    ['transfer', 100],
  ] as const)('a lease ends close to its time, with a %s of the leader every %i ms', async (how, everyMs) => {
    const leases = await LeaseWorld.start(3);
    await leases.leased(7, 10_000);
    const lifeMs = await leases.lifeUnder(() => leases.pass(everyMs).then(() => leases.changeLeader(how)));
    expect(lifeMs).toBeGreaterThan(10_000);
    expect(lifeMs).toBeLessThan(13_000);
  });

  test.each([100, TTL_MS / 3, TTL_MS * 0.8])(
    'a lease that is kept alive every %i ms survives leader changes, and has its full TTL after the last keep-alive',
    async (everyMs) => {
      const leases = await LeaseWorld.start(7);
      await leases.leased(7);
      for (let round = 1; round <= 11; round++) {
        await leases.pass(everyMs);
        if (round % 4 === 0) await leases.changeLeader('crash');
        expect(await leases.keepAlive(7)).toMatchObject({ ttlMs: [TTL_MS] });
      }
      const lifeMs = await leases.lifeUnder(() => leases.pass(300).then(() => leases.changeLeader('transfer')));
      expect(lifeMs).toBeGreaterThan(TTL_MS);
      expect(lifeMs).toBeLessThan(TTL_MS + 2_000);
    },
  );

  test('a one-year lease keeps its remaining time through snapshots and full restarts, not counting downtime', async () => {
    const leases = await LeaseWorld.start(8);
    await leases.leased(7, YEAR_MS);
    await leases.pass(20_000);
    await leases.keepAlive(7);
    await leases.pass(10_000);
    await leases.changeLeader('crash');
    await leases.pass(1_000);
    const beforeMs = (await leases.remainingMs(7)) ?? 0;
    expect(YEAR_MS - beforeMs).toBeGreaterThan(10_900);
    expect(YEAR_MS - beforeMs).toBeLessThan(13_000);
    for (const node of leases.world.all) await leases.world.settle(node.node.snapshotNow(1));
    await leases.restartAll(30_000);
    expect(Math.abs(((await leases.remainingMs(7)) ?? 0) - beforeMs)).toBeLessThan(2_000);
  });

  test('a leader logs the elapsed lease time before it stops', async () => {
    const leases = await LeaseWorld.start(12);
    await leases.leased(7, YEAR_MS);
    await leases.pass(16_000);
    await leases.world.settle(leases.leader.endpoint.stop());
    await leases.restartAll();
    expect(await leases.remainingMs(7)).toBeLessThan(YEAR_MS - 15_900);
  });

  test('a lease expires even if all nodes restart repeatedly', async () => {
    const leases = await LeaseWorld.start(9);
    await leases.leased(7);
    const lifeMs = await leases.lifeUnder(() => leases.pass(2_000).then(() => leases.restartAll()));
    expect(lifeMs).toBeLessThan(3 * TTL_MS);
  });

  test('a clock jump on the current or the next leader does not expire a lease early', async () => {
    const leases = await LeaseWorld.start(10);
    await leases.leased(7, 60_000);
    await leases.pass(1_000);
    for (const { runtime } of leases.world.all) runtime.jumpClock(3_600_000);
    await leases.pass(5_000);
    await leases.changeLeader('transfer');
    expect(await leases.remainingMs(7)).toBeGreaterThan(53_000);
  });

  test('a group with only long leases writes to its log once a minute', async () => {
    const leases = await LeaseWorld.start(11);
    await leases.leased(7, YEAR_MS);
    await leases.pass(130_000);
    const entries = leases.entries;
    await leases.pass(60_000);
    expect(leases.entries - entries).toBeLessThanOrEqual(2);
  });

  test('a partitioned leader confirms no keep-alive, even before it learns of its successor', async () => {
    const leases = await LeaseWorld.start(4);
    await leases.leased(7);
    const old = leases.leader;
    const inside = new RawClient(leases.world);
    await leases.world.settle(inside.connection(old));
    for (const { name } of leases.world.all) if (name !== old.name) leases.world.network.disconnect(old.name, name);
    const command = encodeCommand({ keyspace: 1, operation: { kind: 'leaseKeepAlive', leases: [7] } });
    const asked = inside.read(old, 1, 'linearizable', command).then(
      () => 'confirmed',
      () => 'refused',
    );
    expect(await leases.world.settle(asked)).toBe('refused');
  });

  test('a restart of all nodes neither loses nor revives a lease', async () => {
    const leases = await LeaseWorld.start(5);
    await leases.leased(7);
    await leases.write({ kind: 'leaseGrant', lease: 8, ttlMs: TTL_MS });
    await leases.write({ kind: 'leaseRevoke', lease: 8 });
    for (const node of leases.world.all) await leases.world.settle(node.node.snapshotNow(1));
    await leases.restartAll();
    expect(await leases.keepAlive(7, 8)).toEqual({ kind: 'leaseKeepAlive', ttlMs: [TTL_MS, 0] });
    await leases.pass(TTL_MS + 1_000);
    expect(await leases.isThere()).toBe(false);
  });

  test('leases are listed with their remaining time and keys', async () => {
    const leases = await LeaseWorld.start(6);
    await leases.leased(7);
    await leases.pass(1_000);
    const answer = await leases.read({ kind: 'leaseList', lease: 7 });
    expect(answer).toMatchObject({ leases: [{ lease: 7, ttlMs: TTL_MS, keyCount: 1 }], more: false, keys: [KEY] });
    const all = await leases.read({ kind: 'leaseList', lease: 0 });
    expect(all).toMatchObject({ leases: [{ lease: 7 }], keys: [] });
  });
});
