import {
  ALL_KEYS,
  type Command,
  type CommandAnswer,
  decodeAnswer,
  encodeCommand,
  leaseOfVshard,
  type Operation,
  putOperation,
  rangeOperation,
} from '@flotilla/protocol/internal';
import { vshardOfKey } from '@flotilla/routing';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { KvStateMachine } from '../state-machine/kv-state-machine.js';
import { roundedTtl } from './lease.js';

const utf8 = (text: string): Uint8Array => new TextEncoder().encode(text);
const text = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);
const put = (key: string, lease: number = 0): Operation => putOperation(utf8(key), utf8(''), { lease });
const grant = (lease: number, ttlMs: number = 5_000): Operation => ({ kind: 'leaseGrant', lease, ttlMs });
const txn = (...success: Operation[]): Operation => ({ kind: 'txn', compares: [], success, failure: [] });

class Machine {
  machine = new KvStateMachine();
  #index = 0;

  run(operation: Command['operation'], keyspace: number = 1): CommandAnswer {
    const data = encodeCommand({ keyspace, operation });
    const [result] = this.machine.apply([{ index: ++this.#index, term: 1, data }]);
    return decodeAnswer(result as Uint8Array);
  }

  keys(keyspace: number = 1): string[] {
    const { answer } = this.run(rangeOperation(ALL_KEYS), keyspace);
    return answer.kind === 'range' ? answer.kvs.map(({ key }) => text(key)) : [];
  }

  async restarted(): Promise<Machine> {
    const copy = new Machine();
    const pinned = this.machine.snapshot();
    await copy.machine.restore(pinned.read());
    pinned.release();
    return copy;
  }
}

describe('leases', () => {
  test('revoking a lease deletes its keys in one revision', () => {
    const machine = new Machine();
    expect(machine.run(grant(7)).answer).toEqual({ kind: 'leaseGrant', ttlMs: 5_000 });
    for (const key of ['a', 'b', 'c']) machine.run(put(key, 7));
    machine.run(put('stays'));
    // A put without a lease detaches the key.
    const { revision } = machine.run(put('c'));
    const ended = machine.run({ kind: 'leaseRevoke', lease: 7 });
    expect(ended).toEqual({ revision: revision + 1, answer: { kind: 'leaseRevoke', deleted: 2 } });
    expect(machine.keys()).toEqual(['c', 'stays']);
    expect(() => machine.run({ kind: 'leaseRevoke', lease: 7 })).toThrow('LeaseExpired');
    expect(() => machine.run(put('d', 7))).toThrow('requested lease not found');
  });

  test('granting or revoking a lease without keys creates no revision, as in etcd', () => {
    const machine = new Machine();
    expect(machine.run(grant(7)).revision).toBe(1);
    expect(machine.run({ kind: 'leaseRevoke', lease: 7 }).revision).toBe(1);
  });

  test('a transaction can grant a lease and attach keys to it; one that fails leaves no lease', () => {
    const machine = new Machine();
    expect(machine.run(txn(grant(7), put('a', 7))).answer).toMatchObject({ succeeded: true });
    expect(() => machine.run(txn(grant(8), put('b', 9)))).toThrow('LeaseExpired');
    expect(machine.machine.store.leases.get(1, 8)).toBeUndefined();
    expect(() => machine.run(txn(grant(7)))).toThrow('lease already exists');
    expect(machine.machine.store.leases.size).toBe(1);
  });

  test('in the sharded keyspace a lease belongs to one vShard, and so do its keys', () => {
    const machine = new Machine();
    const lease = leaseOfVshard(vshardOfKey(utf8('{ada}')), 0.5);
    machine.run(grant(lease), 0);
    machine.run(put('{ada}/1', lease), 0);
    expect(() => machine.run(put('{bob}/1', lease), 0)).toThrow('the lease belongs to another vShard');
    expect(() => machine.run(txn(put('{bob}/1', lease)), 0)).toThrow('the lease belongs to another vShard');
  });

  test('leases with the same id in different keyspaces are independent', () => {
    const machine = new Machine();
    machine.run(grant(7), 1);
    machine.run(grant(7), 2 ** 20 + 1);
    machine.run(put('a', 7), 1);
    machine.run(put('a', 7), 2 ** 20 + 1);
    machine.run({ kind: 'leaseExpire', leases: [{ keyspace: 1, lease: 7 }] }, 0);
    expect(machine.keys(1)).toEqual([]);
    expect(machine.keys(2 ** 20 + 1)).toEqual(['a']);
  });

  test.each([
    [0, 'must be from 1000'],
    [999, 'must be from 1000'],
    [1e12, 'must be from 1000'],
  ])('a time to live of %i ms is refused', (ttlMs, message) => {
    expect(() => new Machine().run(grant(7, ttlMs))).toThrow(message);
  });

  test('times to live are rounded up to three digits', () => {
    expect([1_000, 1_500, 9_999, 12_340, 12_345, 100_001].map(roundedTtl)).toEqual([
      1_000, 1_500, 10_000, 12_400, 12_400, 101_000,
    ]);
  });

  test('a checkpoint that entered the log in another term is refused', () => {
    const machine = new Machine();
    expect(() => machine.run({ kind: 'leaseCheckpoint', term: 2, timeMs: 9, leases: [] })).toThrow('another term');
    expect(machine.machine.store.leases.time.loggedMs).toBe(0);
  });

  test('a put of format version 1 that names a lease is refused, as in the first release', () => {
    const data = encodeCommand({ keyspace: 1, operation: put('a', 7) });
    data[0] = 1;
    const machine = new Machine();
    machine.run(grant(7));
    const [result] = machine.machine.apply([{ index: 9, term: 1, data }]);
    expect(() => decodeAnswer(result as Uint8Array)).toThrow('InvalidArgument: lease: requested lease not found');
  });
});

const anyLease = fc.constantFrom(1, 2, 3);
const anyKey = fc.constantFrom('a', 'b', 'c', 'd');
const anyLeaseCommand: fc.Arbitrary<Command['operation']> = fc.oneof(
  anyLease.map((lease) => grant(lease)),
  fc.tuple(anyKey, fc.oneof(fc.constant(0), anyLease)).map(([key, lease]) => put(key, lease)),
  fc.tuple(anyLease, anyKey).map(([lease, key]) => txn(grant(lease), put(key, lease))),
  anyKey.map((key) => ({ kind: 'deleteRange', key: utf8(key), end: undefined, prevKv: false }) as const),
  anyLease.map((lease) => ({ kind: 'leaseRevoke', lease }) as const),
  fc
    .uniqueArray(anyLease)
    .map((leases) => ({ kind: 'leaseExpire', leases: leases.map((lease) => ({ keyspace: 1, lease })) }) as const),
  fc.tuple(anyLease, fc.nat(3), fc.nat(1)).map(([lease, deadline, term]) => {
    return { kind: 'leaseCheckpoint', term, timeMs: 1 + deadline, leases: [{ keyspace: 1, lease, deadline }] } as const;
  }),
  fc.nat(20).map((revision) => ({ kind: 'compact', revision }) as const),
);

test('a snapshot neither loses nor revives a lease, and keys are attached to the lease that they name', async () => {
  await fc.assert(
    fc.property(fc.array(anyLeaseCommand, { maxLength: 30 }), fc.array(anyLeaseCommand), async (first, later) => {
      const original = new Machine();
      const run = (machine: Machine, operation: Command['operation']): unknown => {
        try {
          return machine.run(operation);
        } catch (error) {
          return String(error);
        }
      };
      for (const operation of first) run(original, operation);
      const copy = await original.restarted();
      for (const operation of later) expect(run(copy, operation)).toEqual(run(original, operation));
      expect(copy.machine.stateHash()).toBe(original.machine.stateHash());
      for (const { machine } of [copy, original]) {
        const attached = [...machine.store.leases.all()].flatMap(({ id, keys }) =>
          [...(keys ?? [])].map((key) => `${id} ${key}`),
        );
        const named = ['a', 'b', 'c', 'd']
          .map((key) => machine.store.latest(`\u0001${key}`))
          .flatMap((version) =>
            version === undefined || version.lease === 0 ? [] : `${version.lease} ${version.key}`,
          );
        expect(attached.sort()).toEqual(named.sort());
      }
    }),
    { numRuns: 300 },
  );
});

test('a store without leases writes the snapshot that the first release reads', async () => {
  const machine = new Machine();
  const version = async (): Promise<number | undefined> => {
    const pinned = machine.machine.snapshot();
    for await (const chunk of pinned.read()) {
      pinned.release();
      return chunk[4];
    }
    return undefined;
  };
  machine.run(grant(7));
  expect(await version()).toBe(2);
  machine.run({ kind: 'leaseRevoke', lease: 7 });
  expect(await version()).toBe(1);
});
