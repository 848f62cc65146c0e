import { utf8Encode } from '@flotilla/bytes/internal';
import {
  ALL_KEYS,
  type Command,
  decodeAnswer,
  encodeCommand,
  NAMED_ORDINAL_MAX,
  namedKeyspace,
  putOperation,
  rangeOperation,
} from '@flotilla/protocol/internal';
import { expect, test } from 'vitest';
import { KvStateMachine } from '../state-machine/kv-state-machine.js';

const [ORDERS, NEXT] = [namedKeyspace(1, NAMED_ORDINAL_MAX), namedKeyspace(2, NAMED_ORDINAL_MAX)];
const KEY = utf8Encode('k');

function run(machine: KvStateMachine, keyspace: number, operation: Command['operation']) {
  return decodeAnswer(machine.apply([{ index: 1, term: 1, data: encodeCommand({ keyspace, operation }) }])[0]!).answer;
}

test('a named keyspace can be used from its creation until its drop begins, which takes nothing else', async () => {
  const machine = new KvStateMachine();
  expect(() => run(machine, ORDERS, putOperation(KEY, KEY))).toThrow('KeyspaceDropped');
  expect([ORDERS, ORDERS, NEXT].map((id) => run(machine, id, { kind: 'keyspaceCreate' }))).toMatchObject([
    { created: true },
    { created: false },
    { created: true },
  ]);
  run(machine, ORDERS, { kind: 'leaseGrant', lease: 7, ttlMs: 1_000 });
  run(machine, ORDERS, putOperation(KEY, KEY, { lease: 7 }));
  for (let at = 0; at < 2_500; at++) run(machine, ORDERS, putOperation(utf8Encode(`${at}`), KEY));
  expect(run(machine, ORDERS, rangeOperation(ALL_KEYS, { countOnly: true }))).toMatchObject({ count: 2_501 });

  expect(run(machine, ORDERS, { kind: 'keyspaceDrop' })).toMatchObject({ deleted: 2_001, more: true });
  const restored = new KvStateMachine();
  await restored.restore(machine.snapshot().read());
  expect(() => run(restored, ORDERS, putOperation(KEY, KEY))).toThrow('KeyspaceDropped');
  expect(run(restored, ORDERS, { kind: 'keyspaceDrop' })).toMatchObject({ deleted: 500, more: false });
  expect([restored.store.stats.keys, restored.store.leases.size]).toEqual([1, 0]);
  expect(run(restored, NEXT, rangeOperation(ALL_KEYS))).toMatchObject({ count: 0 });
});
