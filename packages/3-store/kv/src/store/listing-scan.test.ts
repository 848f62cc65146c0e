import { compare, utf8Encode } from '@flotilla/bytes/internal';
import {
  behind,
  buildsPrefix,
  entriesPrefix,
  fromOneByteString,
  headKeyOf,
  headOfListedForm,
  instanceOfHead,
  instancesPrefix,
  keyInVshard,
  keyspacePrefix,
  listedFormOf,
  prefixEnd,
  rangeOperation,
  toOneByteString,
} from '@flotilla/protocol/internal';
import { vshardOfKey } from '@flotilla/routing';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { replaceEntries } from './index-entries.js';
import { KvStore } from './kv-store.js';
import { ListingScan } from './listing-scan.js';

const text = (minLength: number) =>
  fc.string({ unit: fc.constantFrom(...'ab%{|}~/027B', '\0', 'é', '😀', '%7B'), minLength, maxLength: 4 });
const rangeOf = (prefix: string) => ({ key: utf8Encode(prefix), end: prefixEnd(utf8Encode(prefix)) });

function storeWith(keys: readonly string[]): KvStore {
  const store = new KvStore();
  for (const key of keys) store.put(keyspacePrefix(0) + toOneByteString(utf8Encode(key)), new Uint8Array(0), 0);
  store.commit();
  return store;
}

function listed(store: KvStore, prefix: string, isDescending: boolean, limit: number, step: number) {
  const start = instancesPrefix('m', prefix);
  const listing = { of: 'instances', within: rangeOf(start) } as const;
  const keys = [];
  for (let range: Parameters<typeof behind>[0] = rangeOf(listedFormOf(start)); ;) {
    const operation = rangeOperation(range, { limit, sortOrder: isDescending ? 'descend' : 'ascend' });
    const scan = new ListingScan(store, operation, listing, store.revision, Infinity);
    while (!scan.advance(step));
    const { kvs, more } = scan.answer();
    keys.push(
      ...kvs.flatMap(({ key }) => instanceOfHead(fromOneByteString(headOfListedForm(toOneByteString(key)))) ?? []),
    );
    if (!more) return keys.map(({ key }) => key);
    range = behind(range, kvs.at(-1)!.key, isDescending);
  }
}

test('instances are listed in the order of their keys, once each, whatever else is stored between them', async () => {
  const scenes = fc.record({
    keys: fc.uniqueArray(fc.option(text(1), { nil: undefined }), { maxLength: 40 }),
    removed: fc.array(text(1), { maxLength: 5 }),
    prefix: fc.oneof(
      fc.constant(''),
      text(0).map((each) => Array.from(each)[0] ?? ''),
    ),
    isDescending: fc.boolean(),
    limit: fc.integer({ min: 1, max: 9 }),
    step: fc.integer({ min: 1, max: 9 }),
  });
  await fc.assert(
    fc.property(scenes, ({ keys, removed, prefix, isDescending, limit, step }) => {
      const heads = keys.map((key) => headKeyOf(key, 'm'));
      const others = [...heads, ...removed.map((key) => headKeyOf(key, 'm'))].map((head) => `${head}/timer/1`);
      const wanted = keys
        .filter((key) => (key ?? '').startsWith(prefix))
        .sort((one, other) => compare(utf8Encode(one ?? ''), utf8Encode(other ?? '')));
      // `sort` puts undefined last.
      if (wanted.includes(undefined)) wanted.unshift(wanted.pop());
      const store = storeWith([...heads, ...others, '_machine/m/{a', '_machine/n/{a}']);
      expect(listed(store, prefix, isDescending, limit, step)).toEqual(isDescending ? wanted.toReversed() : wanted);
    }),
    { numRuns: 500 },
  );
});

test('a listing ends, whatever keys a client has written among the instances', async () => {
  await fc.assert(
    fc.property(fc.array(text(0), { maxLength: 20 }), fc.boolean(), (tails, isDescending) => {
      const store = storeWith([headKeyOf('z', 'm'), ...tails.map((tail) => `_machine/m/{${tail}`)]);
      expect(listed(store, '', isDescending, 3, 2)).toContain('z');
    }),
    { numRuns: 500 },
  );
});

/** 1,000 instances with an entry each. After the first page, all but the first and the last leave the search. */
function afterFirstPage(valueOf: (at: number) => string) {
  const heads = Array.from({ length: 1_000 }, (_, at) => headKeyOf(`${1_000 + at}`, 'm'));
  const buildOf = (head: string) => keyInVshard(buildsPrefix('m'), vshardOfKey(utf8Encode(head)));
  const store = storeWith([...heads, ...new Set(heads.map(buildOf))]);
  const index = (at: number, list: string) => replaceEntries(store, keyspacePrefix(0) + heads[at], utf8Encode(list));
  for (const at of heads.keys()) index(at, `i/${valueOf(at)}`);
  const revision = store.commit();
  for (let at = 1; at < 999; at++) index(at, '');
  const within = rangeOf(`${entriesPrefix('m')}i/`);
  const page = (sortOrder: 'ascend' | 'descend') => {
    store.commit();
    const scan = new ListingScan(
      store,
      rangeOperation(within, { sortOrder }),
      { of: 'entries', within },
      revision,
      Infinity,
    );
    let steps = 1;
    while (!scan.advance(200)) steps++;
    return { steps, found: scan.answer().kvs.map(({ key }) => Number(toOneByteString(key).slice(-5, -2))) };
  };
  return { index, page, loseMarkOf: (at: number) => store.delete(keyspacePrefix(0) + buildOf(heads[at]!)) };
}

test.each([
  ['one value', () => 'open'],
  ['many values', (at: number) => `open${1_000 + at}`],
])('a later page skips the entries of %s that have gone, unless an instance may still match', (_, valueOf) => {
  const { index, page } = afterFirstPage(valueOf);
  expect(page('ascend')).toEqual({ steps: 1, found: [0, 999] });
  expect(page('descend')).toEqual({ steps: 1, found: [999, 0] });
  index(500, 'i/a');
  expect(page('ascend').found).toEqual([0, 500, 999]);
  const unmarked = afterFirstPage(valueOf);
  unmarked.loseMarkOf(500);
  expect(unmarked.page('ascend').found).toContain(500);
});
