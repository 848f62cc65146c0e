import { isFlotillaError } from '@flotilla/errors';
import {
  ALL_KEYS,
  type Command,
  decodeAnswer,
  deleteRangeOperation,
  encodeBatch,
  encodeCommand,
  type Grant,
  headKeyOf,
  type KeyValue,
  type MachineGrant,
  namedKeyspace,
  prefixRange,
  putOperation,
  rangeOperation,
  type Rights,
  upkeepKeyspace,
  type Verb,
} from '@flotilla/protocol/internal';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { anyCommand, anyKey, anyWatchedRange } from '../../../protocol/test/arbitraries.js';
import { bytes, text } from '../../test/naive-store.js';
import { KvStateMachine } from '../state-machine/kv-state-machine.js';
import { type AccessRequest, asOwner, authorize } from './authorize.js';

const ORDERS = namedKeyspace(1, 1);
const tokenWith = (grants: readonly (Grant | MachineGrant)[], owner = 'ada') =>
  ({ role: 'token', owner, grants, nameOf: (id: number) => (id === ORDERS ? 'orders' : undefined) }) as const;

function allows(rights: Rights, request: AccessRequest) {
  try {
    authorize(rights, request);
    return true;
  } catch (error) {
    if (isFlotillaError(error, 'PermissionDenied')) return false;
    throw error;
  }
}

function run(machine: KvStateMachine, command: Command) {
  const data = encodeCommand({ ...command, time: { term: 1, timeMs: 1 } });
  try {
    return decodeAnswer(machine.apply([{ index: 1, term: 1, data }])[0]!).answer;
  } catch (error) {
    return (error as Error).message;
  }
}

function pairsOf(machine: KvStateMachine, keyspace: number, range = ALL_KEYS): readonly KeyValue[] {
  return (run(machine, { keyspace, operation: rangeOperation(range) }) as { kvs: readonly KeyValue[] }).kvs;
}

/** Keys of `anyKey`, and some just outside of the prefixes. */
const KEYS = ['\0', '`', 'a', 'a\0', 'aa', 'aaa', 'ab', 'ac', 'b', 'b\xff', 'c', '\xff', '\xff\xff'];

/** Each key is written once, so all such stores have the same revisions. */
function storeOf(valueOf: (keyspace: number, key: string) => string | undefined) {
  const machine = new KvStateMachine();
  for (const keyspace of [1, 2]) {
    for (const key of KEYS) {
      const value = valueOf(keyspace, key);
      run(machine, {
        keyspace: value === undefined ? 3 : keyspace,
        operation: putOperation(bytes(key), bytes(value ?? '')),
      });
    }
  }
  return machine;
}

const anyGrants = fc.array(
  fc
    .record({
      keyspace: fc.constantFrom(1, 1, 1, 2),
      prefix: fc.constantFrom('', 'a', 'a', 'aa', 'a\0', 'b'),
      allow: fc.subarray<Verb>(['read', 'write', 'lock']),
      isExact: fc.constantFrom(false, false, false, true),
    })
    .map(({ prefix, isExact, ...rest }): Grant =>
      isExact && prefix !== '' ? { ...rest, key: prefix } : { ...rest, prefix },
    ),
  { minLength: 1, maxLength: 3 },
);
const covers = (grants: readonly Grant[], verb: Verb, keyspace: number, key: string) =>
  grants.some(
    (grant) =>
      grant.keyspace === keyspace &&
      grant.allow.includes(verb) &&
      (grant.prefix === undefined ? key === grant.key : key.startsWith(grant.prefix)),
  );

const anyOtherCommand: fc.Arbitrary<Command> = fc
  .oneof(
    anyKey.map((key) => ({ kind: 'number', action: 'add', key, operand: bytes('1'), isBigInt: false }) as const),
    anyKey.map((key) => putOperation(key, key, { keepTtl: true, ttlMs: 5 })),
    fc.constantFrom(
      { kind: 'leaseRevoke', lease: 7 } as const,
      { kind: 'leaseExpire', leases: [{ keyspace: 1, lease: 7 }] } as const,
    ),
  )
  .map((operation) => ({ keyspace: 1, operation }));

test('no command, under any token, changes or reveals a key outside its grants', async () => {
  let served = 0;
  const commands = fc.array(
    fc.oneof({ weight: 4, arbitrary: anyCommand() }, { weight: 1, arbitrary: anyOtherCommand }),
    { minLength: 20, maxLength: 40 },
  );
  await fc.assert(
    fc.property(anyGrants, commands, fc.nat(2), (grants, sent, missing) => {
      const token = tokenWith(grants);
      const may = (verb: Verb, keyspace: number, key: string) => covers(grants, verb, keyspace, key);
      // The twin differs wherever the token may not read. A delete tells a writer how many keys there were.
      const real = storeOf(() => '1');
      const twin = storeOf((keyspace, key) => {
        if (may('read', keyspace, key)) return '1';
        return !may('write', keyspace, key) && KEYS.indexOf(key) % 3 === missing ? undefined : 'secret';
      });
      for (const machine of [real, twin]) {
        run(machine, { keyspace: 1, operation: { kind: 'leaseGrant', lease: 7, ttlMs: 5_000 }, owner: 'bob' });
        run(machine, { keyspace: 1, operation: putOperation(bytes('d'), bytes('1'), { lease: 7 }) });
      }
      const others = () =>
        [1, 2].map((keyspace) => pairsOf(real, keyspace).filter(({ key }) => !may('write', keyspace, text(key))));
      const before = others();
      for (const command of sent.filter((each) => allows(token, { kind: 'command', command: each }))) {
        served++;
        expect(run(real, asOwner(token, command))).toEqual(run(twin, asOwner(token, command)));
      }
      expect(others()).toEqual(before);
      expect(real.store.compactRevision).toBe(0);
    }),
    { seed: 1, numRuns: 300 },
  );
  expect(served).toBeGreaterThan(500);
});

test('no watch, under any token, covers a key outside its grants to read', async () => {
  const machine = storeOf(() => '1');
  await fc.assert(
    fc.property(anyGrants, anyWatchedRange, (grants, range) => {
      if (!allows(tokenWith(grants), { kind: 'watch', keyspace: 1, range })) return true;
      return pairsOf(machine, 1, range).every(({ key }) => covers(grants, 'read', 1, text(key)));
    }),
    { seed: 1, numRuns: 1_000 },
  );
});

const command = (operation: Command['operation'], keyspace = 0) =>
  ({ kind: 'command', command: { keyspace, operation } }) as const;
const put = (key: string, lease = 0) => putOperation(bytes(key), bytes(''), { lease });
const one = (key: string) => ({ key: bytes(key), end: undefined });

const MACHINES = ['default', 'a', 'ab'];
const INSTANCES = MACHINES.flatMap((machine) =>
  [undefined, 'a', 'ab', 'b', '%', '}', '%7D', 'a}/part/'].map((key) => ({
    machine,
    key,
    head: headKeyOf(key, machine),
  })),
);
const STATE_SUFFIXES = ['', '/part/1/0'];
const SUFFIXES = [...STATE_SUFFIXES, '/reply/1/0', '/timer/1'];
const anyInstance = fc.constantFrom(...INSTANCES);
const anyMachineGrants = fc.array(
  fc.record(
    {
      machine: fc.constantFrom(...MACHINES),
      prefix: fc.constantFrom('', '', 'a', 'ab', '%', '%7', '}'),
      commands: fc.subarray(['x', 'y']),
      queries: fc.subarray(['x', 'y']),
      follow: fc.boolean(),
    },
    { requiredKeys: ['machine', 'prefix'] },
  ),
  { minLength: 1, maxLength: 6 },
);
const grantsOn = (grants: readonly MachineGrant[], { machine, key = '' }: (typeof INSTANCES)[number]) =>
  grants.filter((grant) => grant.machine === machine && key.startsWith(grant.prefix!));

test('a token calls exactly the functions that its grants name, on their instances; grants of keys add nothing', async () => {
  const anyCall = fc.record({
    kind: fc.constantFrom('call', 'query'),
    question: fc.constantFrom(undefined, 'kind', 'state'),
    names: fc.array(fc.constantFrom('x', 'y'), { minLength: 1, maxLength: 3 }),
    suffix: fc.constantFrom('', '', '', '/timer/1'),
  });
  await fc.assert(
    fc.property(anyMachineGrants, anyInstance, anyCall, (grants, instance, { kind, question, names, suffix }) => {
      const isNamed = (name: string) =>
        grantsOn(grants, instance).some(({ commands = [], queries = [], follow }) => {
          if (kind === 'call') return commands.includes(name);
          return question === 'state' ? follow : [...queries, ...(question === 'kind' ? commands : [])].includes(name);
        });
      const body = encodeBatch({ version: 0, question, calls: names.map((name) => ({ name, args: bytes('') })) });
      const token = tokenWith([...grants, { prefix: '', allow: ['read', 'write', 'lock'] }]);
      return (
        allows(token, command({ kind, key: bytes(instance.head + suffix), body })) ===
        (suffix === '' && names.every(isNamed))
      );
    }),
    { seed: 1, numRuns: 3_000 },
  );
});

test('grants of machines write no key, and reveal only the states that they may follow', async () => {
  const store = new KvStateMachine();
  for (const key of ['a', ...INSTANCES.flatMap(({ head }) => SUFFIXES.map((suffix) => head + suffix))])
    run(store, command(put(key)).command);
  const anySuffix = fc.constantFrom(...SUFFIXES, '/q', '/z', '0');
  const anyRange = anyInstance.chain(({ head }) =>
    fc.record({
      key: fc
        .oneof(
          fc.constantFrom(head, head, head.slice(0, -1)),
          anySuffix.map((suffix) => head + suffix),
        )
        .map(bytes),
      end: fc.option(
        fc
          .oneof(
            fc.constant('\0'),
            anySuffix.map((suffix) => head + suffix),
            anyInstance.map((other) => `${other.head}/q`),
          )
          .map(bytes),
        { nil: undefined },
      ),
    }),
  );
  let revealed = 0;
  await fc.assert(
    fc.property(anyMachineGrants, anyRange, (grants, range) => {
      const may = (request: AccessRequest) => allows(tokenWith(grants), request);
      if (
        may(command(deleteRangeOperation(range))) ||
        may(command(put(text(range.key)))) ||
        may(command(rangeOperation(range), 1))
      )
        return false;
      if (!may(command(rangeOperation(range))) && !may({ kind: 'watch', keyspace: 0, range })) return true;
      const followed = INSTANCES.filter((each) => grantsOn(grants, each).some(({ follow }) => follow));
      const pairs = pairsOf(store, 0, range);
      revealed += pairs.length;
      return pairs.every(({ key }) =>
        followed.some(({ head }) => STATE_SUFFIXES.some((suffix) => head + suffix === text(key))),
      );
    }),
    { seed: 1, numRuns: 3_000 },
  );
  expect(revealed).toBeGreaterThan(50);
});

test.each([
  ['enter the queue', true, command(put('{lock/room/1}/w/7', 7))],
  ['read the queue', true, command(rangeOperation(prefixRange(bytes('{elect/room/1}/'))))],
  ['record a permit', true, command(put('{lock/room/1}+9'))],
  ['enter another queue', false, command(put('{lock/roof}/w/7', 7))],
  ['enter without a lease', false, command(put('{lock/room/1}/w/0'))],
  ['overwrite the holder', false, command(put('{lock/room/1}/w/8', 7))],
  ['remove the holder', false, command(deleteRangeOperation(one('{lock/room/1}/w/8')))],
  ['write a key of that name', false, command(put('room/1'))],
])('a grant to lock room/ may %s: %s', (_, isAllowed, request) => {
  expect(allows(tokenWith([{ prefix: 'room/', allow: ['lock'] }]), request)).toBe(isAllowed);
});

test.each([
  ['', 'overwrite an instance', false, put('_machine/{a}')],
  ['', 'delete all instances', false, deleteRangeOperation(prefixRange(bytes('_machine/')))],
  ['', 'remove a holder', false, deleteRangeOperation(one('{lock/a}/w/8'))],
  ['{', 'forge a leader', false, put('{elect/a}/w/8')],
  ['', 'enter a queue', true, put('{lock/a}/w/7', 7)],
  ['', 'write data with the hash tag of a lock', true, put('{lock/a}data')],
  ['', 'delete all keys', true, deleteRangeOperation(ALL_KEYS)],
  ['_machine/', 'delete an instance', true, deleteRangeOperation(prefixRange(bytes('_machine/{a}')))],
  ['{lock/a', 'remove a holder', true, deleteRangeOperation(one('{lock/a}/w/8'))],
])('a grant to write %j may %s: %s', (prefix, _, isAllowed, operation) => {
  expect(allows(tokenWith([{ prefix, allow: ['write'] }]), command(operation))).toBe(isAllowed);
});

test('no grant opens a reserved keyspace', () => {
  const keyspace = upkeepKeyspace(2);
  const token = tokenWith([{ keyspace, prefix: '', allow: ['read'] }]);
  expect(allows(token, command(rangeOperation(ALL_KEYS), keyspace))).toBe(false);
});

const everything = tokenWith(
  [0, 'orders'].map((keyspace) => ({ keyspace, prefix: '', allow: ['read', 'write', 'lock'] })),
);
const ROLES = [{ role: 'admin' }, { role: 'client' }, { role: 'read-only' }, everything] as const;

test.each<[string, AccessRequest, string]>([
  ['read', command(rangeOperation(ALL_KEYS), ORDERS), 'admin client read-only token'],
  ['write', command({ kind: 'txn', compares: [], success: [], failure: [put('k')] }), 'admin client token'],
  ['keep a lease alive', command({ kind: 'leaseKeepAlive', leases: [7] }), 'admin client token'],
  ['use a keyspace without a name', command(rangeOperation(ALL_KEYS), ORDERS + 1), 'admin client read-only'],
  ['compact', command({ kind: 'compact', revision: 1 }), 'admin client'],
  ['drop a keyspace', command({ kind: 'keyspaceDrop' }, ORDERS), 'admin client'],
  ['call a machine', command({ kind: 'call', key: bytes('k'), body: bytes('') }), 'admin client'],
  ['export', { kind: 'export' }, 'admin client read-only'],
  ['see the status', { kind: 'admin', request: { op: 'nodeStatus' } }, 'admin client read-only'],
  ['remove a member', { kind: 'admin', request: { op: 'membersRemove' } }, 'admin'],
  ['make a request of a later release', { kind: 'other' } as never, 'admin'],
])('who may %s', (_, request, expected) => {
  expect(ROLES.flatMap((rights) => (allows(rights, request) ? rights.role : [])).join(' ')).toBe(expected);
  expect(() => authorize({ role: 'anonymous' }, request)).toThrow('needs a token');
});

test('a lease keeps its owner in a snapshot; only a permit can be revoked by others', async () => {
  const first = new KvStateMachine();
  const grant = { kind: 'leaseGrant', ttlMs: 5_000 } as const;
  run(first, { keyspace: 1, owner: 'bob', operation: { ...grant, lease: 7 } });
  run(first, { keyspace: 1, owner: 'bob', operation: { ...grant, lease: 8, isPermit: true } });
  const machine = new KvStateMachine();
  await machine.restore(first.snapshot().read());
  const send = (owner: string, operation: Command['operation'], more = {}) =>
    run(
      machine,
      asOwner(tokenWith([{ keyspace: 1, prefix: '', allow: ['lock'] }], owner), { keyspace: 1, operation, ...more }),
    );
  expect([
    send('ada', put('k', 7)),
    send('ada', put('k', 8)),
    send('ada', put('k'), { guard: { lease: 7, needsKey: false } }),
    send('ada', { kind: 'leaseRevoke', lease: 7 }, { owner: 'bob' }),
    send('bob', { kind: 'leaseRevoke', lease: 7 }, { owner: '' }),
  ]).toEqual(Array.from({ length: 5 }, () => expect.stringContaining('LeaseExpired')));
  expect(send('ada', { kind: 'leaseRevoke', lease: 8 }, { owner: '' })).toMatchObject({ kind: 'leaseRevoke' });
  expect(send('bob', { kind: 'leaseRevoke', lease: 7 })).toMatchObject({ kind: 'leaseRevoke' });
});

test('a grant of one key covers that key, lock or instance, and none whose name begins like it', () => {
  const token = tokenWith([
    { key: 'table1', allow: ['read', 'lock'] },
    { machine: 'game', key: 'table1', follow: true },
  ]);
  const mayRead = (key: string) =>
    allows(token, { kind: 'watch', keyspace: 0, range: { key: bytes(key), end: undefined } });
  const keysOf = (name: string) => [name, `{lock/${name}}/w/1`, headKeyOf(name, 'game')];
  expect([keysOf('table1').map(mayRead), keysOf('table10').map(mayRead)]).toEqual([
    [true, true, true],
    [false, false, false],
  ]);
});

test('a token reads machines only by a grant that names them, and no range that spans them in a transaction', () => {
  const machines = prefixRange(bytes('_machine/'));
  const may = (prefix: string, operation: Command['operation']) =>
    allows(tokenWith([{ prefix, allow: ['read'] }]), { kind: 'command', command: { keyspace: 0, operation } });
  expect(['', '_', '_machine/'].map((prefix) => may(prefix, rangeOperation(machines)))).toEqual([false, false, true]);
  const compare = { ...ALL_KEYS, target: 'version', relation: 'equal', operand: 0 } as const;
  expect([
    may('', rangeOperation({ key: bytes(headKeyOf('a')), end: undefined })),
    may('', { kind: 'txn', compares: [], success: [rangeOperation(ALL_KEYS)], failure: [] }),
    may('', { kind: 'txn', compares: [compare], success: [], failure: [] }),
    may('', rangeOperation(ALL_KEYS)),
  ]).toEqual([false, false, false, true]);
});
