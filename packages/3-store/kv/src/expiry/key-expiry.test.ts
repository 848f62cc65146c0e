import { utf8Encode } from '@flotilla/bytes/internal';
import {
  ALL_KEYS,
  type Command,
  decodeAnswer,
  encodeCommand,
  putOperation,
  rangeOperation,
} from '@flotilla/protocol/internal';
import { VSHARD_COUNT } from '@flotilla/routing';
import { expect, test } from 'vitest';
import { KvStateMachine } from '../state-machine/kv-state-machine.js';
import { CHECKPOINT_KEYS_MAX } from './key-expiry.js';

const KEY = utf8Encode('k');

function run(machine: KvStateMachine, timeMs: number, operation: Command['operation'], keyspace = 1) {
  const data = encodeCommand({ keyspace, operation, time: { term: 1, timeMs } });
  return decodeAnswer(machine.apply([{ index: 1, term: 1, data }])[0]!).answer;
}

const checkpoint = (machine: KvStateMachine, timeMs: number) =>
  run(machine, timeMs, { kind: 'leaseCheckpoint', term: 1, timeMs, leases: [] });

function pairAt(machine: KvStateMachine, timeMs: number) {
  const answer = run(machine, timeMs, rangeOperation(ALL_KEYS, { withTtl: true }));
  return answer.kind === 'range' ? answer.kvs[0] : undefined;
}

test('the first checkpoint after its time deletes a key', () => {
  const machine = new KvStateMachine();
  run(machine, 1_000, putOperation(KEY, KEY, { ttlMs: 100 }));
  checkpoint(machine, 1_100);
  expect(pairAt(machine, 5_000)?.ttlMs).toBe(0);
  checkpoint(machine, 1_101);
  expect(machine.store.stats).toMatchObject({ keys: 0, revision: 3 });
});

test.each([
  [{ ttlMs: 100 }, {}, undefined],
  [{ ttlMs: 100 }, { ttlMs: 500 }, 500],
  [{ ttlMs: 100 }, { keepTtl: true }, 70],
  [{ ttlMs: 100 }, { ttlMs: 500, keepTtl: true }, 70],
  [{}, { ttlMs: 500, keepTtl: true }, 500],
  [{ lease: 7 }, { ttlMs: 500, keepTtl: true }, undefined],
])('a put with %j, and 30 ms later one with %j, leaves %s ms', (first, second, ttlMs) => {
  const machine = new KvStateMachine();
  run(machine, 1_000, { kind: 'leaseGrant', lease: 7, ttlMs: 1_000 });
  run(machine, 1_000, putOperation(KEY, KEY, first));
  run(machine, 1_030, putOperation(KEY, KEY, second));
  const pair = pairAt(machine, 1_030);
  expect([pair?.ttlMs, pair?.lease]).toEqual([ttlMs, 'lease' in first ? 7 : 0]);
  checkpoint(machine, 1_200);
  expect(machine.store.stats.keys).toBe(ttlMs === 70 ? 0 : 1);
});

test('a transaction that fails leaves the expiry as it was', () => {
  const machine = new KvStateMachine();
  run(machine, 1_000, putOperation(KEY, KEY, { ttlMs: 100 }));
  const success = [putOperation(KEY, KEY, { ttlMs: 900 }), putOperation(utf8Encode('other'), KEY, { lease: 7 })];
  expect(() => run(machine, 1_000, { kind: 'txn', compares: [], success, failure: [] })).toThrow('lease not found');
  checkpoint(machine, 1_101);
  expect([machine.store.stats.keys, machine.store.expiring.size]).toEqual([0, 0]);
});

test('the time of another term is refused, and does not set the clock', () => {
  const machine = new KvStateMachine();
  const data = encodeCommand({
    keyspace: 1,
    operation: putOperation(KEY, KEY, { ttlMs: 5 }),
    time: { term: 1, timeMs: 9 },
  });
  expect(() => decodeAnswer(machine.apply([{ index: 1, term: 2, data }])[0]!)).toThrow('the leader changed');
  expect(machine.store.leases.time.loggedMs).toBe(0);
});

test('after a split, a checkpoint deletes the same keys whether or not those that left are purged', () => {
  const half = { child: 2, vshards: Array.from({ length: VSHARD_COUNT / 2 }, (_, at) => 2 * at) };
  const [early, late] = [true, false].map((purges) => {
    const machine = new KvStateMachine();
    for (let at = 0; at < 2.5 * CHECKPOINT_KEYS_MAX; at++)
      run(machine, 1, putOperation(utf8Encode(`${at}`), KEY, { ttlMs: 1 + at }), 0);
    const fork = machine.fork(half);
    if (purges) fork.release();
    machine.dropCompacted(Infinity);
    expect(checkpoint(machine, 9_000)).toMatchObject({ deleted: CHECKPOINT_KEYS_MAX });
    return machine.stateHash();
  });
  expect(early).toBe(late);
});
