import { utf8Decode, utf8Encode } from '@flotilla/bytes/internal';
import type { PinnedSnapshot } from '@flotilla/cluster';
import {
  type Command,
  decodeAnswer,
  deleteRangeOperation,
  encodeCommand,
  errorOfAnswer,
  prefixRange,
  putOperation,
  type RangeAnswer,
  rangeOperation,
} from '@flotilla/protocol/internal';
import { vshardOfKey } from '@flotilla/routing';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { KvGroups } from '../state-machine/kv-groups.js';
import { KvStateMachine } from '../state-machine/kv-state-machine.js';

const KEYS = Array.from({ length: 8 }, (_, at) => utf8Encode(`k${at}`));
const ALL = prefixRange(utf8Encode('k'));
const SPLIT = {
  child: 2,
  vshards: KEYS.slice(4)
    .map((key) => vshardOfKey(key))
    .sort((a, b) => a - b),
};

function apply(machine: KvStateMachine, operation: Command['operation'], splits = 0) {
  return machine.apply([{ index: 1, term: 1, data: encodeCommand({ keyspace: 0, operation, splits }) }])[0]!;
}

function contents(machine: KvStateMachine, revision: number, splits = 0) {
  const { kvs } = decodeAnswer(apply(machine, rangeOperation(ALL, { revision }), splits)).answer as RangeAnswer;
  return kvs.map(({ key, value, ...numbers }) => ({ key: utf8Decode(key), value: utf8Decode(value), ...numbers }));
}

async function restored(state: PinnedSnapshot) {
  const machine = new KvStateMachine();
  await machine.restore(state.read());
  state.release();
  return machine;
}

const writes = fc.array(fc.tuple(fc.constantFrom('put', 'put', 'delete', 'compact'), fc.constantFrom(...KEYS)), {
  maxLength: 40,
  size: 'max',
});

function play(machine: KvStateMachine, steps: readonly (readonly [string, Uint8Array])[]) {
  for (const [at, [kind, key]] of steps.entries()) {
    if (kind === 'put') apply(machine, putOperation(key, utf8Encode(`value ${at}`)));
    else if (kind === 'delete') apply(machine, deleteRangeOperation({ key, end: undefined }));
    else apply(machine, { kind: 'compact', revision: Math.max(1, machine.store.revision - 3) });
  }
}

test('parent and child together hold every revision, for any timing of the fork’s read and the parent’s purge', async () =>
  await fc.assert(
    fc.property(writes, writes, async (before, after) => {
      const parent = new KvStateMachine();
      play(parent, before);
      const earlier = parent.snapshot();
      const fork = parent.fork(SPLIT);
      const copy = await restored(parent.snapshot());
      play(parent, after);
      const child = await restored(fork);
      const whole = await restored(earlier);
      for (let revision = whole.store.compactRevision; revision <= whole.store.revision; revision++) {
        expect([...contents(copy, revision, 1), ...contents(child, revision)]).toEqual(contents(whole, revision));
      }
      play(copy, after);
      expect(parent.stateHash()).toBe(copy.stateHash());
      for (const machine of [parent, copy]) {
        for (const key of KEYS) apply(machine, putOperation(key, key));
        apply(machine, { kind: 'compact', revision: machine.store.revision });
      }
      expect(parent.store.stats).toEqual(copy.store.stats);
    }),
    { seed: 1, numRuns: 150 },
  ));

test('a parent refuses keys that were split off, and ranges from a client with a different split count', () => {
  const parent = new KvStateMachine();
  play(
    parent,
    KEYS.map((key) => ['put', key]),
  );
  parent.fork(SPLIT);
  const refusal = { code: 'WrongOwner', details: { hint: 2 } };
  expect(errorOfAnswer(apply(parent, putOperation(KEYS[7]!, KEYS[7]!)))).toMatchObject(refusal);
  expect(errorOfAnswer(apply(parent, deleteRangeOperation(ALL)))).toMatchObject(refusal);
  expect(errorOfAnswer(apply(parent, rangeOperation(ALL), 2))?.code).toBe('NotReady');
  expect(decodeAnswer(apply(parent, deleteRangeOperation(ALL), 1)).answer).toMatchObject({ deleted: 4 });
});

test('a store is short of memory for a split if its quota has no room for a second copy', () => {
  const groups = new KvGroups();
  groups.quota.limit([{ quota: 'data', limit: 100_000 }]);
  const machine = groups.stateMachine(1) as KvStateMachine;
  apply(machine, putOperation(KEYS[0]!, new Uint8Array(30_000)));
  expect(machine.isShortOfMemory).toBe(false);
  apply(machine, putOperation(KEYS[1]!, new Uint8Array(30_000)));
  expect(machine.isShortOfMemory).toBe(true);
});

test('the versions of a hot key are purged in bounded steps', () => {
  const parent = new KvStateMachine();
  for (let count = 0; count < 5_000; count++) apply(parent, putOperation(KEYS[7]!, utf8Encode('value')));
  const before = parent.store.stats.bytes;
  parent.fork(SPLIT).release();
  expect(parent.store.stats.keys).toBe(0);
  expect(parent.store.stats.bytes).toBeGreaterThan(before / 2);
  while (parent.store.compactionPending) parent.dropCompacted();
  expect(parent.store.stats.bytes).toBe(0);
});
