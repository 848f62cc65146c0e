import { concat, fromHex, toHex } from '@flotilla/bytes/internal';
import { isFlotillaError } from '@flotilla/errors';
import { deleteRangeOperation, putOperation, RESERVED_PREFIX } from '@flotilla/protocol/internal';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { executeCommand } from './command-execution.js';
import { KvStore } from './kv-store.js';
import { encodeSnapshot, SnapshotDecoder, SnapshotWriter } from './snapshot-codec.js';

const utf8 = (text: string): Uint8Array => new TextEncoder().encode(text);

/** A base version, a version in the history, a delete, two keyspaces. */
function example(): KvStore {
  const store = new KvStore();
  const put = (key: string, value: string, keyspace = 0): unknown =>
    executeCommand(store, { keyspace, operation: putOperation(utf8(key), utf8(value)) });
  put('a', 'old');
  put('a', 'kept');
  put('b', 'gone');
  executeCommand(store, { keyspace: 0, operation: { kind: 'compact', revision: 4 } });
  put('c', 'new', 300);
  executeCommand(store, { keyspace: 0, operation: deleteRangeOperation({ key: utf8('b'), end: undefined }) });
  return store;
}

function bytesOf(store: KvStore): Uint8Array {
  const contents = store.pinContents();
  const chunks = [...encodeSnapshot(contents)];
  store.unpin(contents.pin);
  return Uint8Array.from(chunks.flatMap((chunk) => [...chunk]));
}

function load(bytes: Uint8Array, cuts: readonly number[] = []): KvStore {
  const decoder = new SnapshotDecoder();
  let from = 0;
  for (const cut of [...cuts].sort((a, b) => a - b)) {
    decoder.push(bytes.subarray(from, cut));
    from = cut;
  }
  decoder.push(bytes.subarray(from));
  return decoder.finish();
}

const GOLDEN_V1 =
  '464c4b560106040102006103020200046b65707402020062040401000467' +
  '6f6e650204f9012c6305050100036e65770302006206000429a3d6ed';

test('the bytes of format version 1 are unchanged and stay readable', () => {
  expect(toHex(bytesOf(example()))).toBe(GOLDEN_V1);
  expect(toHex(bytesOf(load(fromHex(GOLDEN_V1))))).toBe(GOLDEN_V1);
});

const GOLDEN_V3 = '464c4b5603010009040107882791270001fea5fbf0';

test('format 3 has the time of the group and the deadlines of leases', () => {
  const store = new KvStore();
  executeCommand(store, { keyspace: 1, operation: { kind: 'leaseGrant', lease: 7, ttlMs: 5_000 } });
  store.leases.checkpoint({
    kind: 'leaseCheckpoint',
    term: 1,
    timeMs: 9,
    leases: [{ keyspace: 1, lease: 7, deadline: 5_009 }],
  });
  expect(toHex(bytesOf(store))).toBe(GOLDEN_V3);
  expect(load(fromHex(GOLDEN_V3)).leases.firstToEnd).toMatchObject({ id: 7, deadline: 5_009 });
});

const GOLDEN_V4 = '464c4b56040100090a0103ac020000e9ef78cf';

test('format 4 has the time of keys and the origins of the wall clocks', () => {
  const store = new KvStore();
  const origins = [{ node: 3, wallClockMs: 300 }];
  const time = { term: 1, timeMs: 9, keyTimeMs: 10 };
  executeCommand(store, { keyspace: 0, time, operation: { kind: 'keyCheckpoint', keys: [], origins } });
  expect(toHex(bytesOf(store))).toBe(GOLDEN_V4);
  expect(load(fromHex(GOLDEN_V4), [10, 12]).expiring.time).toEqual({ loggedMs: 10, origins });
});

test('a snapshot is read the same however it is cut into chunks', async () => {
  const bytes = bytesOf(example());
  await fc.assert(
    fc.property(fc.array(fc.nat(bytes.length), { maxLength: 20 }), (cuts) => {
      expect(toHex(bytesOf(load(bytes, cuts)))).toBe(GOLDEN_V1);
    }),
  );
});

test.each([GOLDEN_V1, GOLDEN_V3, GOLDEN_V4])('an altered, truncated or extended snapshot is refused (%#)', (hex) => {
  const bytes = fromHex(hex);
  const refusal = (broken: Uint8Array): string => {
    try {
      load(broken);
      return 'taken';
    } catch (error) {
      if (isFlotillaError(error)) return error.code;
      throw error;
    }
  };
  for (let at = 0; at < bytes.length; at++) {
    for (const flip of [1, 128]) {
      const broken = bytes.slice();
      broken[at] = broken[at]! ^ flip;
      expect(refusal(broken)).toBe(at === 4 && broken[at] !== 2 ? 'IncompatibleVersion' : 'StorageCorrupt');
    }
    expect(refusal(bytes.subarray(0, at))).toBe('StorageCorrupt');
  }
  expect(refusal(Uint8Array.from([...bytes, 0]))).toBe('StorageCorrupt');
});

test('a large state is streamed in chunks of bounded size', () => {
  const store = new KvStore();
  for (let i = 0; i < 3000; i++) {
    executeCommand(store, { keyspace: 0, operation: putOperation(utf8(`k${i}`), new Uint8Array(1000)) });
  }
  const contents = store.pinContents();
  const sizes = [...encodeSnapshot(contents)].map(({ length }) => length);
  expect(sizes.length).toBeGreaterThan(20);
  expect(Math.max(...sizes)).toBeLessThan(140_000);
});

test('a restored store finds every key, wherever the chunks were cut', () => {
  const store = new KvStore();
  const keys = Array.from({ length: 900 }, (_, at) => `\0${'\xff\0'.repeat(at % 3 === 0 ? 70 : at % 3)}${at}`);
  for (const [at, key] of keys.entries()) store.put(key, new Uint8Array(at % 100 === 0 ? 5_000 : at % 7), 0);
  store.commit();
  for (const key of keys.slice(0, 50)) store.delete(key);
  store.compact(store.commit());
  const snapshotOf = (source: KvStore): Uint8Array => concat([...encodeSnapshot(source.pinContents())]);
  const bytes = snapshotOf(store);
  for (const size of [7, 1_000, 1_025, 4_096, bytes.length]) {
    const decoder = new SnapshotDecoder();
    for (let at = 0; at < bytes.length; at += size) decoder.push(bytes.subarray(at, at + size));
    const restored = decoder.finish();
    expect(keys.filter((key) => restored.latest(key)?.key === key)).toEqual(keys.slice(50));
    expect([restored.liveBytes, toHex(snapshotOf(restored))]).toEqual([store.liveBytes, toHex(bytes)]);
  }
});

test.each([
  ['b', 'a'],
  ['a', 'a'],
  ['ab', 'a'],
])('a snapshot with the key %s before %s is refused', (...keys) => {
  const writer = new SnapshotWriter(3, 3);
  for (const key of keys) writer.base(utf8(key), { mod: 2, create: 2, version: 1, lease: 0, deadline: 0 }, utf8(''));
  expect(() => new SnapshotDecoder().push(writer.take())).toThrow('its keys are out of order');
});

test('a restored store counts the keys of locks against their reserve', () => {
  const store = new KvStore();
  for (const key of [`\0${RESERVED_PREFIX.lock}a}/w/1`, `\0${RESERVED_PREFIX.elect}a}/w/1`, '\0plain']) {
    store.put(key, utf8('owner'), 0);
    store.compact(store.commit());
  }
  const decoder = new SnapshotDecoder();
  for (const chunk of encodeSnapshot(store.pinContents())) decoder.push(chunk);
  expect(store.reserveUse.locks).toBeGreaterThan(0);
  expect(decoder.finish().reserveUse).toEqual(store.reserveUse);
});
