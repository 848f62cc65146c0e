import { ByteWriter, crc32c, equals, fromHex } from '@flotilla/bytes/internal';
import { isFlotillaError } from '@flotilla/errors';
import { encodeCommand, putOperation, type StoredPair, writeStoredPair } from '@flotilla/protocol/internal';
import { uniformVshardMap } from '@flotilla/routing/internal';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { type BackupHead, type BackupPart, BackupWriter, readBackup, RestoredState } from '../internal-backup.js';
import { KvStateMachine } from '../index.js';
import { SKIPPED_REVISIONS } from '../internal.js';

const head: BackupHead = {
  clusterId: '0123456789abcdef'.repeat(2),
  time: 1_700_000_000_000,
  software: '0.1.0',
  replicationFactor: 3,
  groups: [1, 2],
  vshards: uniformVshardMap(2),
};

const utf8 = (text: string): Uint8Array => new TextEncoder().encode(text);

function pair(key: string, value: string, revision: number): StoredPair {
  const revisions = { createRevision: 2, modRevision: revision, version: 1 };
  return { key: utf8(`\0${key}`), value: utf8(value), ...revisions, lease: 0 };
}

const pages = [
  { group: 1, revision: 9, pages: [[pair('a', '1', 5), pair('b', '', 9)], [pair('c', '3', 7)]] },
  { group: 2, revision: 1, pages: [] },
];

/** The blocks of a backup, each as bytes. */
function blocks(): Uint8Array[] {
  const writer = new BackupWriter();
  const made = [writer.head(head)];
  for (const { group, revision, pages: list } of pages) {
    made.push(writer.group(group, revision));
    for (const page of list) {
      const bytes = new ByteWriter();
      for (const each of page) writeStoredPair(bytes, each);
      made.push(writer.pairs(bytes.take()));
    }
    made.push(writer.groupEnd());
  }
  return [...made, writer.end()];
}

function whole(parts: readonly Uint8Array[]): Uint8Array {
  return Uint8Array.from(parts.flatMap((part) => [...part]));
}

async function* cut(bytes: Uint8Array, size: number): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}

async function read(bytes: Uint8Array, size = 1_000): Promise<BackupPart[]> {
  const parts: BackupPart[] = [];
  for await (const part of readBackup(cut(bytes, size), 'test')) parts.push(part);
  return parts;
}

async function refusal(bytes: Uint8Array): Promise<string> {
  try {
    await read(bytes);
    return 'read';
  } catch (error) {
    if (!isFlotillaError(error)) throw error;
    return error.code;
  }
}

describe('a backup', () => {
  test('a backup round-trips, however it is split into chunks', async () => {
    const expected = [
      { kind: 'head', head },
      { kind: 'group', group: 1, revision: 9 },
      ...pages[0]!.pages.map((list) => ({ kind: 'pairs', pairs: list })),
      { kind: 'group', group: 2, revision: 1 },
    ];
    for (const size of [1, 7, 64, 100_000]) expect(await read(whole(blocks()), size)).toEqual(expected);
  });

  test('a writer that was rewound to a mark continues as if nothing had been written since', () => {
    const writer = new BackupWriter();
    writer.head(head);
    const { mark } = writer;
    const first = writer.group(1, 5);
    writer.pairs(Uint8Array.of(1, 2, 3));
    writer.rewind(mark);
    expect(equals(writer.group(1, 5), first)).toBe(true);
    expect(writer.mark.length).toBe(mark.length + first.length);
  });

  test('a streamed backup can restart a group, or the whole backup, with the same blocks', async () => {
    const writer = new BackupWriter();
    const again = [writer.head(head), writer.group(1, 5), writer.group(1, 6), writer.head(head)];
    expect([...again[2]!.subarray(0, 7)]).toEqual([2, 2, 0, 0, 0, 1, 6]);
    expect(again[3]!.subarray(0, -4)).toEqual(again[0]!.subarray(16, -4));
    const rest = [writer.group(1, 7), writer.groupEnd(), writer.group(2, 1), writer.groupEnd(), writer.end()];
    const parts = await read(whole([...again, ...rest]));
    expect(parts.map((part) => (part.kind === 'group' ? part.revision : part.kind))).toEqual([
      'head',
      5,
      6,
      'head',
      7,
      1,
    ]);
  });

  test('the last block holds token keys and revocations, in bytes that never change', async () => {
    const accessIn = async (hex: string): Promise<unknown> => {
      const writer = new BackupWriter();
      const start = [writer.head(head), ...head.groups.flatMap((group) => [writer.group(group, 1), writer.groupEnd()])];
      const parts = readBackup(cut(whole([...start, writer.end(fromHex(hex))]), 1_000), 'test');
      let next = await parts.next();
      while (next.done !== true) next = await parts.next();
      return next.value;
    };
    expect(await accessIn(`01016b027b7d05010173070301${'ab'.repeat(32)}`)).toEqual({
      keys: new Map([['k', { jwk: '{}', addedAtMs: 5 }]]),
      subjects: new Map([['s', 7]]),
      revokedUpToMs: 3,
      certificates: new Set(['ab'.repeat(32)]),
    });
    expect(await accessIn('')).toBeUndefined();
    await expect(accessIn('01')).rejects.toMatchObject({ code: 'StorageCorrupt' });
  });

  test('a backup is refused if a group is missing or appears after its end', async () => {
    const step = fc.constantFrom('H', '1', '2', 'p', 'e');
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 4 }), fc.constantFrom('', '2e', '1e2e'), async (steps, last) => {
        const order = `H${steps.join('')}${last}`;
        const writer = new BackupWriter();
        const made = [...order].map((each) => {
          if (each === 'H') return writer.head(head);
          if (each === 'p') return writer.pairs(new Uint8Array(0));
          return each === 'e' ? writer.groupEnd() : writer.group(Number(each), 1);
        });
        const isValid = /^(H((1p*)+(e((2p*)+e?)?)?)?)*H(1p*)+e(2p*)+e$/.test(order);
        expect(await refusal(whole([...made, writer.end()])), order).toBe(isValid ? 'read' : 'StorageCorrupt');
      }),
      { numRuns: 300 },
    );
  });

  test('a backup with a flipped bit, a truncated end or trailing bytes is refused', async () => {
    const bytes = whole(blocks());
    for (let at = 0; at < bytes.length; at++) {
      const damaged = bytes.slice();
      damaged[at]! ^= 1 << (at % 8);
      expect(await refusal(damaged), `byte ${at}`).toBe(at < 8 ? 'InvalidArgument' : 'StorageCorrupt');
      expect(await refusal(bytes.subarray(0, at)), `${at} bytes`).toBe(at < 8 ? 'InvalidArgument' : 'StorageCorrupt');
    }
    expect(await refusal(whole([bytes, Uint8Array.of(0)]))).toBe('StorageCorrupt');
  });

  test('a backup with missing, duplicated or swapped blocks is refused', async () => {
    const parts = blocks();
    for (let at = 1; at < parts.length - 1; at++) {
      expect(await refusal(whole(parts.toSpliced(at, 1))), `without ${at}`).toBe('StorageCorrupt');
      expect(await refusal(whole(parts.toSpliced(at, 0, parts[at]!))), `with ${at} twice`).toBe('StorageCorrupt');
      const exchanged = parts.with(at, parts[at + 1]!).with(at + 1, parts[at]!);
      expect(await refusal(whole(exchanged)), `${at} and ${at + 1}`).toBe('StorageCorrupt');
    }
  });

  test('a newer version and a foreign file are reported as such, not as damage', async () => {
    const later = whole(blocks());
    later[8] = 6;
    expect(await refusal(later)).toBe('StorageCorrupt');
    new DataView(later.buffer).setUint32(12, crc32c(later, 0, 0, 12), true);
    expect(await refusal(later)).toBe('IncompatibleVersion');
    expect(await refusal(utf8('a text file\n'))).toBe('InvalidArgument');
    expect(await refusal(new Uint8Array(0))).toBe('InvalidArgument');
  });

  test('arbitrary bytes are refused quickly with a typed error', async () => {
    const bytes = whole(blocks());
    await fc.assert(
      fc.property(fc.nat(bytes.length), fc.uint8Array({ maxLength: 300 }), async (at, noise) => {
        const code = await refusal(whole([bytes.subarray(0, at), noise]));
        expect([
          'InvalidArgument',
          'StorageCorrupt',
          'IncompatibleVersion',
          ...(at === bytes.length ? ['read'] : []),
        ]).toContain(code);
      }),
      { numRuns: 500 },
    );
  });
});

describe('a restored group', () => {
  test('a restored group keeps keys, values, revisions and versions, and continues above all revisions that clients saw', async () => {
    async function* pairs(): AsyncGenerator<readonly StoredPair[]> {
      yield* pages[0]!.pages;
    }
    const machine = new KvStateMachine();
    await machine.restore(new RestoredState(9, pairs(), 0, 0).snapshot().read());
    const { store } = machine;
    expect(store.revision).toBe(9 + SKIPPED_REVISIONS);
    expect(store.latest('\0b')).toMatchObject({ create: 2, mod: 9, version: 1 });
    expect(store.stats.keys).toBe(3);
    const data = encodeCommand({ keyspace: 0, operation: putOperation(utf8('b'), utf8('new')) });
    machine.apply([{ index: 1, term: 1, data }]);
    expect(store.latest('\0b')).toMatchObject({ create: 2, mod: 10 + SKIPPED_REVISIONS, version: 2 });
    expect(() => store.readableRevision(9)).toThrow(/Compacted/);
  });
});
