import { utf8Encode } from '@flotilla/bytes/internal';
import { checkCommand, NO_DEADLINE, putOperation, rangeOperation } from '@flotilla/protocol/internal';
import { vshardOfKey } from '@flotilla/routing';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { anyCommand, anyRangeOperation } from '../../../protocol/test/arbitraries.js';
import { executeCommand } from './command-execution.js';
import { compositeRange } from './key-index.js';
import { KvStore } from './kv-store.js';
import { RangeScan } from './range-scan.js';

test('an incremental scan with interleaved writes returns the same as an atomic one', async () => {
  await fc.assert(
    fc.property(
      fc.array(anyCommand(), { maxLength: 30 }),
      anyRangeOperation,
      fc.integer({ min: 1, max: 3 }),
      fc.array(anyCommand(), { maxLength: 10 }),
      (before, operation, step, between) => {
        const store = new KvStore();
        const run = (command: (typeof before)[number]): void => {
          try {
            checkCommand(command);
            executeCommand(store, command);
          } catch {
            // A refused command changes nothing.
          }
          store.compactSome();
        };
        before.forEach(run);
        const revision = store.revision;
        const scan = (): RangeScan =>
          new RangeScan(store, compositeRange(1, operation), operation, revision, 1_000_000);
        const whole = scan();
        whole.advance(Number.MAX_SAFE_INTEGER);
        const expected = whole.answer();
        const pin = store.pin(revision);
        const stepped = scan();
        while (!stepped.advance(step)) {
          const command = between.pop();
          if (command !== undefined) run(command);
        }
        expect(stepped.answer()).toEqual(expected);
        store.unpin(pin);
      },
    ),
    { numRuns: 1000 },
  );
});

test('a count without a walk is that of the walk, also for an earlier revision, and during writes and splits', async () => {
  const keys = ['A', '_machine', '_machine/', '_machine/a', '_machine0', 'a', 'b', 'c', 'd', 'e'];
  const anyKey = fc.constantFrom(...keys.map(utf8Encode));
  const anyChange = fc.tuple(anyKey, fc.constantFrom('put', 'put', 'put', 'expiring', 'delete', 'delete', 'split'));
  const anyChanges = fc.array(anyChange, { maxLength: 20 });
  const anyRead = fc.record({
    key: anyKey,
    end: fc.option(anyKey, { nil: undefined }),
    limit: fc.nat(3),
    countOnly: fc.boolean(),
    count: fc.constantFrom('total', 'total', 'returned'),
    sortTarget: fc.constantFrom('key', 'key', 'version'),
    sortOrder: fc.constantFrom('ascend', 'descend'),
  });
  const anyHiding = fc.record({ machines: fc.boolean(), due: fc.boolean() });
  await fc.assert(
    fc.property(anyChanges, anyChanges, anyChanges, anyRead, anyHiding, (before, since, between, read, hides) => {
      const store = new KvStore();
      const change = ([bytes, how]: (typeof before)[number], maySplit = true): void => {
        const [key, vshard] = [compositeRange(0, { key: bytes, end: undefined }).low, vshardOfKey(bytes)];
        if (store.splits.hasLeft(vshard)) return;
        if (how === 'delete') store.delete(key);
        else if (how !== 'split') store.put(key, bytes, 0, how === 'expiring' ? 5 : NO_DEADLINE);
        else if (maySplit) store.unpin(store.fork({ child: vshard + 2, vshards: [vshard] }).pin);
        store.commit();
        store.compactSome(4);
      };
      for (const each of before) change(each);
      const { revision } = store;
      for (const each of since) change(each);
      const operation = rangeOperation(read, read);
      const [walk, quick] = [0, 1].map(() => {
        const scan = new RangeScan(store, compositeRange(0, operation), operation, revision, 1_000_000);
        if (hides.machines) scan.hideMachines();
        if (hides.due) scan.hideDueKeys(10);
        return scan;
      }) as [RangeScan, RangeScan];
      walk.advance(Number.MAX_SAFE_INTEGER);
      quick.countWithoutWalk();
      for (let at = 0; !quick.advance(1); at++) if (at < between.length) change(between[at]!, false);
      expect([quick.answer(), quick.seen > 0]).toEqual([walk.answer(), walk.seen > 0]);
    }),
    { numRuns: 2_000 },
  );
});

test('a counted page of a long range visits only its own keys', () => {
  const store = new KvStore();
  const put = (at: number) =>
    executeCommand(store, { keyspace: 1, operation: putOperation(utf8Encode(`${at}`), new Uint8Array(0)) });
  for (let at = 10_000; at < 13_000; at++) put(at);
  const { revision } = store;
  for (let at = 13_000; at < 13_010; at++) put(at);
  const operation = rangeOperation({ key: utf8Encode('10300'), end: utf8Encode('2') }, { limit: 20 });
  const scan = new RangeScan(store, compositeRange(1, operation), operation, revision, 1_000_000);
  scan.countWithoutWalk();
  expect([scan.advance(21), scan.answer().count]).toEqual([true, 2_700]);
});

test('a page without a count does not read the writes since its revision', () => {
  const store = new KvStore();
  for (let at = 1_000; at < 2_000; at++)
    executeCommand(store, { keyspace: 1, operation: putOperation(utf8Encode(`${at}`), new Uint8Array(0)) });
  const operation = rangeOperation({ key: utf8Encode('1'), end: utf8Encode('2') }, { limit: 5, count: 'returned' });
  const scan = new RangeScan(store, compositeRange(1, operation), operation, 100, 1_000_000);
  scan.countWithoutWalk();
  expect(scan.advance(6)).toBe(true);
});

test('a scan stops at its limit of live keys, and deleted keys do not count', () => {
  const store = new KvStore();
  for (let i = 0; i < 20; i++) {
    executeCommand(store, { keyspace: 1, operation: putOperation(Uint8Array.of(i), new Uint8Array(0)) });
  }
  for (let i = 0; i < 10; i++) {
    executeCommand(store, {
      keyspace: 1,
      operation: { kind: 'deleteRange', key: Uint8Array.of(i), end: undefined, prevKv: false },
    });
  }
  const operation = rangeOperation({ key: Uint8Array.of(0), end: Uint8Array.of(20) });
  const scan = new RangeScan(store, compositeRange(1, operation), operation, store.revision, 1_000_000);
  expect(scan.advance(Number.MAX_SAFE_INTEGER, 4)).toBe(false);
  expect(scan.seen).toBe(5);
});

test('a read of the current revision skips deleted keys at no cost, and a read of the past still sees them', () => {
  const store = new KvStore();
  for (let i = 0; i < 200; i++) {
    executeCommand(store, { keyspace: 1, operation: putOperation(Uint8Array.of(i), new Uint8Array(0)) });
  }
  const past = store.revision;
  const range = { key: Uint8Array.of(1), end: Uint8Array.of(199) };
  executeCommand(store, { keyspace: 1, operation: { kind: 'deleteRange', ...range, prevKv: false } });
  const keysAt = (revision: number, sortOrder: 'ascend' | 'descend', visitsMax: number) => {
    const operation = rangeOperation({ key: Uint8Array.of(0), end: Uint8Array.of(200) }, { sortOrder });
    const scan = new RangeScan(store, compositeRange(1, operation), operation, revision, 1_000_000);
    expect(scan.advance(visitsMax)).toBe(true);
    return scan.answer().kvs.map(({ key }) => key[0]);
  };
  const all = Array.from({ length: 200 }, (_, i) => i);
  expect(keysAt(store.revision, 'ascend', 2)).toEqual([0, 199]);
  expect(keysAt(store.revision, 'descend', 2)).toEqual([199, 0]);
  expect(keysAt(past, 'ascend', 200)).toEqual(all);
  expect(keysAt(past, 'descend', 200)).toEqual(all.toReversed());
});
