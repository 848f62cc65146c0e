import { utf8Encode } from '@flotilla/bytes/internal';
import { expect, test } from 'vitest';
import { nodeLogBounds } from '../src/host/snapshot/snapshot-options.js';
import { DEFAULT_SNAPSHOT_POLICY, sharedPolicy, type SnapshotPolicy } from '../src/host/snapshot/snapshot-policy.js';
import { RaftWorld } from './world/raft-world.js';

const MIB = 1024 * 1024;

test('many groups share the node’s log budget, while a few groups each get the full per-group limit', () => {
  expect(sharedPolicy(DEFAULT_SNAPSHOT_POLICY, 1024 * MIB, 3)).toEqual(DEFAULT_SNAPSHOT_POLICY);
  for (const groups of [10, 100, 1_000]) {
    const { bytesMax, keepBytes } = sharedPolicy(DEFAULT_SNAPSHOT_POLICY, 1024 * MIB, groups);
    expect((bytesMax + keepBytes) * groups).toBeLessThanOrEqual(512 * MIB);
    expect(keepBytes).toBeLessThan(bytesMax);
  }
});

test('with a small heap, groups compact after fewer entries', () => {
  const of = (heapMiB: number): SnapshotPolicy => {
    const memory = { heapLimitBytes: heapMiB * MIB, heapUsedBytes: 0, totalBytes: 8_192 * MIB };
    const { nodeBytesMax, nodeEntriesMax } = nodeLogBounds(memory);
    return sharedPolicy(DEFAULT_SNAPSHOT_POLICY, nodeBytesMax, 5, nodeEntriesMax);
  };
  expect(of(4_096)).toEqual(DEFAULT_SNAPSHOT_POLICY);
  const { entriesMax, keepEntries } = of(64);
  expect(entriesMax).toBeGreaterThan(keepEntries);
  expect((entriesMax + keepEntries) * 5 * 200).toBeLessThanOrEqual(8 * MIB);
});

test('the logs of all groups stay within the node’s budget, and no group blocks another', async () => {
  const groups = [1, 2, 3, 4];
  const world = await RaftWorld.of(1, groups, {
    limits: { nodeLogBytesMax: MIB },
    snapshotting: { nodeBytesMax: MIB },
  });
  const node = world.node(1);
  await world.until(() => groups.every((group) => node.leads(group)));
  const command = utf8Encode('x'.repeat(10_000));
  for (let round = 0; round < 100; round++) {
    for (const group of groups) {
      await world.settle(node.groups.proposeToGroup(group, command));
      expect(node.groups.set.logBytes).toBeLessThanOrEqual(MIB);
    }
  }
  expect(groups.map((group) => node.machine(group).applied.length)).toEqual([100, 100, 100, 100]);
});

test('a proposal over the log budget fails definitely, and is accepted once a snapshot has compacted the logs', async () => {
  const world = await RaftWorld.of(1, [1, 2], {
    limits: { nodeLogBytesMax: 100_000 },
    // No automatic snapshot is taken.
    snapshotting: { policy: { entriesMax: 1e9, bytesMax: 1e9, keepEntries: 0, keepBytes: 0 }, nodeBytesMax: 1e12 },
  });
  const node = world.node(1);
  await world.until(() => node.leads(1) && node.leads(2));
  const command = utf8Encode('x'.repeat(10_000));
  let refused: unknown;
  for (let at = 0; refused === undefined; at++) {
    const outcome = await world.outcome(node.groups.proposeToGroup(1, command));
    if (outcome instanceof Error) refused = outcome;
    expect(at).toBeLessThan(20);
  }
  expect(refused).toMatchObject({ code: 'Overloaded', outcome: 'definite' });
  expect(await world.outcome(node.groups.proposeToGroup(2, command))).toMatchObject({ code: 'Overloaded' });
  await world.virtual.advance(1_000);
  await world.settle(node.groups.proposeToGroup(2, command));
  await world.settle(node.groups.removeGroup(2));
  const { bytes } = node.groups.set.get(1)!.log;
  expect(node.groups.set.logBytes).toBe(bytes);
});
