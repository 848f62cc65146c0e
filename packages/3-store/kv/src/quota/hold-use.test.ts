import { utf8Encode } from '@flotilla/bytes/internal';
import { type Command, encodeCommand, leaseOfVshard, putOperation } from '@flotilla/protocol/internal';
import { vshardOfKey } from '@flotilla/routing';
import { expect, test } from 'vitest';
import { KvGroups } from '../state-machine/kv-groups.js';
import { putsHolds } from './hold-use.js';

const leaseOf = (at: number): number => leaseOfVshard(vshardOfKey(`{${at}}`), at / 10_000);

function holdOf(at: number, { keyspace = 0, folder = 'import', value = 'head', mark = '~' } = {}): Command {
  const lease = leaseOf(at);
  const put = putOperation(utf8Encode(`_machine/${mark}{${at}}/${folder}/${lease}`), utf8Encode(value), { lease });
  const success = [{ kind: 'leaseGrant', lease, ttlMs: 60_000 } as const, put];
  return { keyspace, operation: { kind: 'txn', compares: [], success, failure: [] } };
}

function groupWith(quota: 'data' | 'memory') {
  const groups = new KvGroups();
  groups.quota.limit([{ quota, limit: 500_000 }]);
  const machine = groups.stateMachine(1);
  const write = (command: Command): string | undefined => {
    const data = encodeCommand(command);
    const refusal = machine.refusal?.(data);
    if (refusal === undefined) machine.apply([{ index: 1, term: 1, data }]);
    return refusal?.code;
  };
  return { quota: groups.quota, machine, write, store: () => groups.machine(1)!.store };
}

test.each([
  ['data', 500_000],
  ['memory', 500_000 / 16],
] as const)('holds are refused once their room beside the quota %s is full, and data is not', (name, room) => {
  const { quota, write, store } = groupWith(name);
  quota.visitors.limit = 1;
  let holds = 0;
  while (write(holdOf(holds + 1)) === undefined) holds++;
  expect(store().holdUse.memory(holds).liveBytes / room).toBeCloseTo(1, 1);
  expect([quota.state, quota.visitors.exceeded]).toEqual(['room', undefined]);
  expect(write(holdOf(holds + 1, { folder: 'got' }))).toBeUndefined();
  const plainPut = putOperation(utf8Encode('_machine/~{1}/import/other'), new Uint8Array(0), { lease: leaseOf(1) });
  expect(write({ keyspace: 0, operation: plainPut })).toBe('QuotaExceeded');
  // The room is free again before the history is compacted.
  for (const at of [1, 2]) write({ keyspace: 0, operation: { kind: 'leaseRevoke', lease: leaseOf(at) } });
  expect(write(holdOf(1))).toBeUndefined();
});

test('the holds of a token are limited to the size of the quota of visitors', () => {
  const { quota, write } = groupWith('data');
  quota.visitors.limit = 100;
  write(holdOf(1));
  expect([write({ ...holdOf(2), owner: 'ada' }), write(holdOf(2))]).toEqual(['QuotaExceeded', undefined]);
});

test('the memory of holds is counted through a restart, until the history has lost them', async () => {
  const { machine, write, store } = groupWith('data');
  const memory = () => store().holdUse.memory(store().leases.size);
  const compact = () => {
    write({ keyspace: 0, operation: putOperation(utf8Encode('a'), utf8Encode('')) });
    write({ keyspace: 0, operation: { kind: 'compact', revision: store().revision } });
    store().compactSome();
  };
  for (const at of [1, 2, 3]) write(holdOf(at));
  write({ keyspace: 0, operation: { kind: 'leaseRevoke', lease: leaseOf(1) } });
  compact();
  write({ keyspace: 0, operation: { kind: 'leaseRevoke', lease: leaseOf(2) } });
  const before = memory();
  expect(before.heapBytes).toBe(store().leases.bytes);
  await machine.restore(machine.snapshot().read());
  expect(memory()).toEqual(before);

  write({ keyspace: 0, operation: { kind: 'leaseRevoke', lease: leaseOf(3) } });
  expect(memory().valueBytes).toBeGreaterThan(before.valueBytes);
  compact();
  expect(memory()).toEqual({ heapBytes: 0, valueBytes: 0, liveBytes: 0 });
});

test('other keyspaces, other keys and larger values do not pass as holds', () => {
  const variants = [{}, { keyspace: 1 }, { folder: 'got' }, { mark: '' }, { value: 'some data' }];
  expect(variants.map((parts) => putsHolds(holdOf(1, parts)))).toEqual([true, false, false, false, false]);
});
