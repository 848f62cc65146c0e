import { concat, utf8Encode } from '@flotilla/bytes/internal';
import type { PinnedSnapshot } from '@flotilla/cluster';
import { type Command, deleteRangeOperation, encodeCommand, putOperation } from '@flotilla/protocol/internal';
import { VSHARD_COUNT, vshardOfKey } from '@flotilla/routing';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { needsTime } from '../expiry/key-expiry.js';
import { KvStateMachine } from '../state-machine/kv-state-machine.js';

const KEYS = Array.from({ length: 8 }, (_, at) => utf8Encode(`k${at}`));
const splitOf = (child: number, keys: Uint8Array[]) => ({
  child,
  vshards: keys.map((key) => vshardOfKey(key)).sort((a, b) => a - b),
});
const SPLIT = splitOf(3, KEYS.slice(4));
const EARLIER_SPLIT = splitOf(2, KEYS.slice(0, 1));
const HALF = { child: 2, vshards: Array.from({ length: VSHARD_COUNT / 2 }, (_, at) => 2 * at) };

function apply(machine: KvStateMachine, operation: Command['operation']) {
  const splits = machine.store.splits.splits.length;
  const time = needsTime(operation) && { time: { term: 1, timeMs: 1 } };
  return machine.apply([{ index: 1, term: 1, data: encodeCommand({ keyspace: 0, operation, splits, ...time }) }])[0]!;
}

async function chunksOf(state: PinnedSnapshot) {
  const chunks: Uint8Array[] = [];
  for await (const chunk of state.read()) chunks.push(chunk);
  return chunks;
}

const bytesOf = async (state: PinnedSnapshot) => concat(await chunksOf(state));

async function restored(state: PinnedSnapshot) {
  const machine = new KvStateMachine();
  await machine.restore(state.read());
  return machine;
}

const KINDS = [
  'put',
  'put',
  'leased',
  'delete',
  'compact',
  'grant',
  'revoke',
  'expiring',
  'checkpoint',
  'prepare',
  'earlier split',
];
const steps = fc.array(fc.tuple(fc.constantFrom(...KINDS), fc.constantFrom(...KEYS)), { maxLength: 60, size: 'max' });

function play(machine: KvStateMachine, played: readonly (readonly [string, Uint8Array])[], prepares = false) {
  for (const [at, [kind, key]] of played.entries()) {
    const lease = VSHARD_COUNT + vshardOfKey(key);
    if (kind === 'put') apply(machine, putOperation(key, utf8Encode(`value ${at}`)));
    if (kind === 'leased') apply(machine, putOperation(key, key, { lease }));
    if (kind === 'delete') apply(machine, deleteRangeOperation({ key, end: undefined }));
    if (kind === 'compact') apply(machine, { kind: 'compact', revision: Math.max(1, machine.store.revision - 3) });
    if (kind === 'grant') apply(machine, { kind: 'leaseGrant', lease, ttlMs: 5_000 });
    if (kind === 'revoke') apply(machine, { kind: 'leaseRevoke', lease });
    if (kind === 'expiring') apply(machine, putOperation(key, key, { ttlMs: 1 + (at % 8) }));
    if (kind === 'checkpoint') apply(machine, { kind: 'leaseCheckpoint', term: 1, timeMs: 1 + (at % 10), leases: [] });
    if (kind === 'prepare' && prepares) machine.prepareFork(SPLIT);
    if (kind === 'earlier split' && prepares && machine.store.splits.isEmpty) machine.fork(EARLIER_SPLIT).release();
  }
}

test('a child copied from memory equals one restored from a snapshot, under any concurrent writes', async () =>
  await fc.assert(
    fc.property(steps, steps, async (before, after) => {
      const parent = new KvStateMachine();
      play(parent, [...before, ...after, ['prepare', KEYS[0]!]], true);
      const expected = (await restored(parent.snapshot())).fork(SPLIT);
      const fork = parent.fork(SPLIT);
      play(parent, after);
      expect(await bytesOf(fork)).toEqual(await bytesOf(expected));
      const [child, twin] = [new KvStateMachine(), await restored(expected)];
      expect(fork.handOver?.(child)).toBe(true);
      for (const machine of [child, twin]) play(machine, before);
      expect(await bytesOf(fork)).toEqual(await bytesOf(expected));
      fork.release();
      expect(child.stateHash()).toBe(twin.stateHash());
      for (const machine of [child, twin]) {
        apply(machine, putOperation(KEYS[7]!, KEYS[7]!));
        apply(machine, { kind: 'compact', revision: machine.store.revision });
      }
      expect(child.store.stats).toEqual(twin.store.stats);
    }),
    { seed: 1, numRuns: 300 },
  ));

/** Half of the keys are from before the compaction point. */
function large(guard?: ConstructorParameters<typeof KvStateMachine>[0]) {
  const machine = new KvStateMachine(guard);
  for (let at = 0; at < 4_000; at++) apply(machine, putOperation(utf8Encode(`key ${at}`), utf8Encode(`value ${at}`)));
  apply(machine, { kind: 'compact', revision: 2_000 });
  return machine;
}

test('a large store is copied in many steps, and the fork leaves only its last writes to copy', async () => {
  const parent = large();
  let count = 0;
  while (parent.prepareFork(HALF)) {
    if (count++ < 12) apply(parent, putOperation(utf8Encode(`key ${300 * count}`), utf8Encode('new')));
  }
  expect(count).toBeGreaterThan(8);
  for (let at = 0; at < 10; at++) apply(parent, putOperation(utf8Encode(`key ${at}`), utf8Encode('last')));
  const expected = (await restored(parent.snapshot())).fork(HALF);
  const chunks = await chunksOf(parent.fork(HALF));
  expect(chunks.filter(({ length }) => length === 0)).toEqual([]);
  expect(concat(chunks)).toEqual(await bytesOf(expected));
});

test('the copy catches up with a parent that writes more between two steps than a step copies', () => {
  const parent = large();
  let written = 0;
  for (let step = 0; parent.prepareFork(HALF); step++) {
    expect(step).toBeLessThan(40);
    for (let left = 600; left > 0; left--) apply(parent, putOperation(utf8Encode(`later ${written++}`), KEYS[0]!));
  }
});

test('the copy is handed over once, and only when it is complete', async () => {
  const parent = large();
  parent.prepareFork(HALF);
  const fork = parent.fork(HALF);
  expect(fork.handOver?.(new KvStateMachine())).toBe(false);
  await bytesOf(fork);
  expect(fork.handOver?.(new KvStateMachine())).toBe(true);
  expect(fork.handOver?.(new KvStateMachine())).toBe(false);
});

test('a copy that outgrows the quota is abandoned, and the fork is read from the parent', async () => {
  const parent = large({
    refusal: () => undefined,
    restoring: () => undefined,
    hasRoomFor: ({ valueBytes }) => valueBytes < 100_000,
  });
  while (parent.prepareFork(HALF));
  const fork = parent.fork(HALF);
  expect(await bytesOf(fork)).toEqual(await bytesOf(large().fork(HALF)));
  expect(fork.handOver?.(new KvStateMachine())).toBe(false);
});

test('after the fork is released, the parent frees the split-off keys, even if prepareFork is called again', () => {
  const [parent, twin] = [large(), large()];
  parent.prepareFork(HALF);
  for (const machine of [parent, twin]) machine.fork(HALF).release();
  expect(parent.prepareFork(HALF)).toBe(false);
  for (const machine of [parent, twin]) {
    apply(machine, { kind: 'compact', revision: machine.store.revision });
    while (machine.store.compactionPending) machine.dropCompacted();
  }
  expect(parent.store.stats).toEqual(twin.store.stats);
});
