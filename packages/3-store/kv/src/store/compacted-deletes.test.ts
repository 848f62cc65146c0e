import { utf8Encode } from '@flotilla/bytes/internal';
import { type Command, keyspacePrefix, prefixRange, toOneByteString } from '@flotilla/protocol/internal';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { hasMissedNothing, noteOfDeletes } from './compacted-deletes.js';
import { KvStore } from './kv-store.js';

function write(store: KvStore, key: string, isDelete = false): number {
  if (isDelete) store.delete(keyspacePrefix(0) + key);
  else store.put(keyspacePrefix(0) + key, Uint8Array.of(1), 0);
  return store.commit();
}

/** Returns the note. */
function compact(store: KvStore, nodesMax?: number): string {
  const { keyspace, operation } = noteOfDeletes(store, 1, store.revision + 1, nodesMax)[0] as Command & {
    operation: { kind: 'put' };
  };
  store.put(keyspacePrefix(keyspace) + toOneByteString(operation.key), operation.value, 0);
  store.compact(store.commit());
  store.compactSome();
  return toOneByteString(operation.value);
}

function isQuiet(store: KvStore, text: string, startRevision: number, isPrefix = true): boolean {
  const range = isPrefix ? prefixRange(utf8Encode(text)) : { key: utf8Encode(text), end: undefined };
  return hasMissedNothing(store, 1, {
    keyspace: 0,
    range,
    startRevision,
    noPut: false,
    noDelete: false,
    prevKv: false,
  });
}

test('a quiet prefix is known as such among thousands of other deletes, by a note without their keys', () => {
  const store = new KvStore();
  write(store, 'job/1');
  write(store, 'job/2');
  const start = write(store, 'job/1', true) + 1;
  for (let at = 0; at < 3_000; at++) {
    for (const isDelete of [false, true]) write(store, `${['lock', 'jobs', 'secret'][at % 3]}/${at}-a-b`, isDelete);
    if (at % 500 === 499) expect(compact(store)).not.toContain('secret');
  }
  expect([isQuiet(store, 'job/', start), isQuiet(store, 'job/2', start, false)]).toEqual([true, true]);
  expect([isQuiet(store, 'job/', start - 1), isQuiet(store, 'job', start)]).toEqual([false, false]);
  store.compact(write(store, 'other') && write(store, 'other'));
  expect(isQuiet(store, 'job/', start)).toBe(false);
});

test.for<[string, number]>([
  ['user/1%/s', 100],
  ['session%', 1_000],
  ['log/%', 30_000],
])('the deletes of %s, %i times, leave other prefixes quiet', ([pattern, count]) => {
  const store = new KvStore();
  const keys = Array.from({ length: count }, (_, at) => pattern.replace('%', `${at}`));
  for (const isDelete of [false, true]) for (const key of keys) write(store, key, isDelete);
  compact(store);
  expect(['jobs', 'job/', 'user/7/', keys.at(-1)!].map((prefix) => isQuiet(store, prefix, 2))).toEqual([
    true,
    true,
    true,
    false,
  ]);
});

test('no range that has had a change is taken for quiet', async () => {
  const key = fc.string({ unit: fc.constantFrom(...'ab/-'), minLength: 1, maxLength: 9 });
  const step = fc.record({ key, kind: fc.constantFrom('put', 'both', 'delete', 'compact'), nodes: fc.nat(40) });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 40 }), (steps) => {
      const store = new KvStore();
      const changes: [string, number][] = [];
      for (const each of steps) {
        if (each.kind === 'compact') compact(store, each.nodes);
        if (each.kind === 'put' || each.kind === 'both') changes.push([each.key, write(store, each.key)]);
        const deleted = each.kind === 'both' ? each.key : each.kind === 'delete' ? changes[each.nodes]?.[0] : undefined;
        if (deleted !== undefined && store.latest(keyspacePrefix(0) + deleted) !== undefined)
          changes.push([deleted, write(store, deleted, true)]);
      }
      compact(store);
      return changes.every(
        ([changed, revision]) =>
          !isQuiet(store, changed, revision, false) &&
          Array.from(changed, (_, at) => changed.slice(0, at + 1)).every((prefix) => !isQuiet(store, prefix, revision)),
      );
    }),
  );
});
