import {
  type Command,
  COMMAND_VERSION,
  type CommandAnswer,
  decodeAnswer,
  decodeCommand,
  encodeAnswer,
  encodeCommand,
  LEASE_COMMAND_VERSION,
  putOperation,
} from '@flotilla/protocol/internal';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';

const anyNumber = fc.maxSafeNat();
const anyBytes = fc.uint8Array({ maxLength: 8 });

const anyOperation: fc.Arbitrary<Command['operation']> = fc.oneof(
  fc.record({ kind: fc.constant('leaseGrant' as const), lease: anyNumber, ttlMs: anyNumber }),
  fc.record({ kind: fc.constant('leaseRevoke' as const), lease: anyNumber }),
  fc.record({
    kind: fc.constant('leaseExpire' as const),
    leases: fc.array(fc.record({ keyspace: anyNumber, lease: anyNumber })),
  }),
  fc.record({ kind: fc.constant('leaseKeepAlive' as const), leases: fc.array(anyNumber) }),
  fc.record({ kind: fc.constant('leaseList' as const), lease: anyNumber }),
  fc.tuple(anyBytes, fc.integer({ min: 1 })).map(([key, lease]) => putOperation(key, key, { lease })),
);

const anyAnswer: fc.Arbitrary<CommandAnswer['answer']> = fc.oneof(
  fc.record({ kind: fc.constant('leaseGrant' as const), ttlMs: anyNumber }),
  fc.record({ kind: fc.constantFrom('leaseRevoke' as const, 'leaseExpire' as const), deleted: anyNumber }),
  fc.record({ kind: fc.constant('leaseKeepAlive' as const), ttlMs: fc.array(anyNumber) }),
  fc.record({
    kind: fc.constant('leaseList' as const),
    leases: fc.array(fc.record({ lease: anyNumber, ttlMs: anyNumber, remainingMs: anyNumber, keyCount: anyNumber })),
    more: fc.boolean(),
    keys: fc.array(anyBytes),
  }),
);

test('lease commands round-trip, in a format version that the first release refuses', async () => {
  await fc.assert(
    fc.property(anyOperation, (operation) => {
      const bytes = encodeCommand({ keyspace: 1, operation });
      expect(bytes[0]).toBe(LEASE_COMMAND_VERSION);
      expect(decodeCommand(bytes)).toEqual({ keyspace: 1, operation });
    }),
  );
  const plain = encodeCommand({ keyspace: 1, operation: putOperation(Uint8Array.of(1), Uint8Array.of(2)) });
  expect(plain[0]).toBe(COMMAND_VERSION);
});

test('answers to lease commands round-trip', async () => {
  await fc.assert(
    fc.property(anyNumber, anyAnswer, (revision, answer) => {
      expect(decodeAnswer(encodeAnswer({ revision, answer }))).toEqual({ revision, answer });
    }),
  );
});

test('checkpoints and exact grants round-trip in format version 3', async () => {
  const anyCheckpoint = fc.record({
    kind: fc.constant('leaseCheckpoint' as const),
    term: anyNumber,
    timeMs: anyNumber,
    leases: fc.array(fc.record({ keyspace: anyNumber, lease: anyNumber, deadline: anyNumber })),
  });
  const anyTxn = anyNumber.map((ttlMs) => {
    const grant = { kind: 'leaseGrant', lease: 7, ttlMs, isExact: true } as const;
    return { kind: 'txn', compares: [], success: [], failure: [grant] } as const;
  });
  await fc.assert(
    fc.property(fc.oneof(anyCheckpoint, anyTxn), (operation) => {
      const bytes = encodeCommand({ keyspace: 1, operation });
      expect(bytes[0]).toBe(3);
      expect(decodeCommand(bytes)).toEqual({ keyspace: 1, operation });
      expect(() => decodeCommand(bytes.with(0, 2))).toThrow('unknown kind of operation');
      expect(() => decodeCommand(bytes.subarray(0, -1))).toThrow('MalformedFrame');
    }),
  );
});

test('the bytes of grants, a revocation, an expiry and a checkpoint stay readable', () => {
  const golden: readonly [string, Command][] = [
    ['02 06 00 85 08 88 27', { keyspace: 0, operation: { kind: 'leaseGrant', lease: 1_029, ttlMs: 5_000 } }],
    ['02 07 01 07', { keyspace: 1, operation: { kind: 'leaseRevoke', lease: 7 } }],
    ['02 08 00 01 01 07', { keyspace: 0, operation: { kind: 'leaseExpire', leases: [{ keyspace: 1, lease: 7 }] } }],
    ['03 0c 01 07 89 27', { keyspace: 1, operation: { kind: 'leaseGrant', lease: 7, ttlMs: 5_001, isExact: true } }],
    [
      '03 0b 00 02 09 01 01 07 88 27',
      {
        keyspace: 0,
        operation: {
          kind: 'leaseCheckpoint',
          term: 2,
          timeMs: 9,
          leases: [{ keyspace: 1, lease: 7, deadline: 5_000 }],
        },
      },
    ],
  ];
  for (const [hex, command] of golden) {
    const bytes = Uint8Array.from(hex.split(' '), (byte) => Number.parseInt(byte, 16));
    expect(decodeCommand(bytes)).toEqual(command);
    expect(encodeCommand(command)).toEqual(bytes);
  }
});
