// The formats of cluster level 7. Released bytes never change.
import { toHex, utf8Encode } from '@flotilla/bytes/internal';
import { KvStore } from '@flotilla/kv';
import { callOf, encodeValue, notePatch, savingPatch } from '@flotilla/machine-format/internal';
import { encodeBatch, encodeCallOnceRequest, headKeyOf, tagOfVshard } from '@flotilla/protocol/internal';
import { expect, test } from 'vitest';
import { decodeEntry, emptyEntry, encodeEntry, type Indexing } from '../instance/change-entry.js';
import { applyChange } from '../replica/machine-handler.js';
import { defineMachine } from '../define-machine.js';
import { IndexCode } from './index-code.js';

const indexes = [{ name: 'i', signature: '0123abcd' }];
const step = { id: 2, isEnd: false, indexes, outdated: ['j'], vshards: [7] };

test('entries, questions and notes keep their bytes', () => {
  const kinds: Indexing[] = [
    { kind: 'changed', signatures: '0123abcd' },
    { kind: 'unchanged' },
    { kind: 'build', step },
  ];
  const entries = kinds.map((indexing) => ({ ...emptyEntry(1), indexing }));
  expect(entries.map((entry) => decodeEntry(encodeEntry(entry)))).toEqual(entries);
  const call = callOf('a', []);
  expect(
    [
      ...entries.map(encodeEntry),
      ...(['index', 'found', 'migrate'] as const).map((question) =>
        encodeBatch({ version: 0, question, seen: 's', calls: [call] }),
      ),
      encodeCallOnceRequest({ idempotencyKey: 'k', headKey: 'h', call }),
      encodeValue([savingPatch({}, [['a']]), notePatch([['a', 'b']])]),
    ].map((bytes) => toHex(bytes)),
  ).toMatchInlineSnapshot(`
    [
      "01000000000000000000000000000001083031323361626364",
      "01000000000000000000000000000002",
      "01000000000000000000000000000003020001016908303132336162636401016a0107",
      "020000050001610180",
      "0200000600017301610180",
      "020000070001610180",
      "0c016b016809020000000001610180",
      "828300a0818161618501808080818261616162",
    ]
  `);
});

test('the stored keys of index entries and of index builds keep their format', () => {
  const store = new KvStore();
  const machine = defineMachine({ initial: () => ({}), commands: {}, indexes: { i: () => ['a {', -1, true, null] } });
  const puts = [
    { suffix: '/values', value: utf8Encode(`i/${new IndexCode(machine).valuesOf({}).values.get('i')![0]}`) },
  ];
  const builds = [step, { ...step, isEnd: true }].map(
    (each) => ({ ...emptyEntry(0), indexing: { kind: 'build', step: each } }) as const,
  );
  for (const entry of [...builds, { ...emptyEntry(0), puts }]) {
    applyChange(store, { kind: 'call', key: utf8Encode(headKeyOf(tagOfVshard(7), 'm')), body: encodeEntry(entry) });
    store.commit();
  }
  expect(Array.from(store.ascending('', 'live'), ([key, { newest }]) => `${key.slice(1)} ${toHex(newest.value)}`))
    .toMatchInlineSnapshot(`
    [
      "_machine/m/{1526}/values 692f746121607c3020643430306666666666666666666666666662316120",
      "_machine/~~builds/m/{1526}. 0830313233616263640101690830313233616263640100",
      "_machine/~~built/m/i/0123abcd/{1526}. ",
      "_machine/~~entry/m/i/ta!\`|0 d400fffffffffffffb1a {1526}. ",
    ]
  `);
});
