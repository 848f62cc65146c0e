import { compareHistory } from '@flotilla/machine/internal';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { migrationOf } from './migration-files.js';
import { identityOf, listOf } from './migration-identities.js';

const TABLE = 'CREATE TABLE rooms (name, price)';
const INDEX = 'CREATE UNIQUE INDEX by_name ON rooms (name)';
const CENTS = 'UPDATE rooms SET price = price * 100';
const EDITED = '-- flotilla: edited\n';

/** A script, or the name of its file and the script. */
type Given = string | [name: string, sql: string];
const scriptsOf = (list: Given[]) =>
  listOf(
    list.map((each) =>
      typeof each === 'string' ? migrationOf('', each) : { ...migrationOf('', each[1]), name: each[0] },
    ),
  ).migrations;
const idOf = (sql: string): string => identityOf(sql).id;

interface Case {
  readonly ran: Given[];
  readonly list: Given[];
  /** Release 0.8 has written the history. */
  readonly lacksHeader?: boolean;
  readonly reverted?: string[];
}

function pendingOf({ ran, list, lacksHeader = false, reverted = [] }: Case): readonly number[] | 'conflict' {
  const texts = lacksHeader
    ? ran.map((each) => (typeof each === 'string' ? each : each[1]))
    : scriptsOf(ran).map(({ text }) => text);
  const { pending, conflict } = compareHistory(texts.map(identityOf), scriptsOf(list), reverted.map(idOf));
  return conflict === undefined ? pending : 'conflict';
}

test.for<[string, Case, readonly number[] | 'conflict']>([
  [
    'another format',
    { ran: [TABLE], list: ['-- rooms\r\ncreate table rooms(\r\n  name,\r\n  price\r\n);', CENTS] },
    [1],
  ],
  [
    'a migration that names itself as reverted',
    { ran: [TABLE, CENTS], list: [TABLE, `-- flotilla: reverted ${idOf(CENTS)}\n${CENTS}`] },
    [1],
  ],
  ['older code', { ran: [TABLE, CENTS], list: [TABLE] }, []],
  ['a late merge', { ran: [TABLE, CENTS], list: [TABLE, INDEX, CENTS], lacksHeader: true }, [1]],
  ['the same text again', { ran: [TABLE, CENTS], list: [TABLE, CENTS, CENTS] }, [2]],
  [
    'the same text in an earlier file',
    {
      ran: [
        ['1', TABLE],
        ['3', CENTS],
      ],
      list: [
        ['1', TABLE],
        ['2', CENTS],
        ['3', CENTS],
      ],
    },
    [1],
  ],
  ['a renamed file', { ran: [['1', TABLE]], list: [['01', TABLE]] }, []],
  ['another text in its place', { ran: [TABLE, CENTS], list: [TABLE, `${CENTS} WHERE price`] }, 'conflict'],
  ['a squash', { ran: [TABLE, INDEX], list: [`${TABLE}; ${INDEX}`] }, 'conflict'],
  ['a new one after a revert', { ran: [TABLE, INDEX], list: [TABLE, CENTS], reverted: [INDEX] }, [1]],
  ['the same with a wrong mark', { ran: [TABLE, INDEX], list: [TABLE, EDITED + CENTS], reverted: [INDEX] }, [1]],
  [
    'a wrong mark in a history of 0.8',
    { ran: [TABLE, INDEX], list: [TABLE, EDITED + CENTS], lacksHeader: true },
    'conflict',
  ],
  [
    'a squash of 0.8, with its placeholder',
    { ran: [TABLE, INDEX], list: [`${EDITED + TABLE}; SELECT 2`, `${EDITED}SELECT 1`, CENTS], lacksHeader: true },
    [2],
  ],
  [
    'a mark for a revert',
    { ran: [TABLE, INDEX], list: [TABLE, `-- flotilla: reverted ${idOf(INDEX)}\n${CENTS}`] },
    [1],
  ],
  [
    'another file in its place',
    {
      ran: [
        ['1', TABLE],
        ['2_a', INDEX],
      ],
      list: [
        ['1', TABLE],
        ['2_b', CENTS],
      ],
    },
    [1],
  ],
  [
    'an edited file, also after a revert',
    { ran: [['2', CENTS]], list: [['2', `${CENTS} + 1`]], reverted: [CENTS] },
    'conflict',
  ],
  [
    'a marked edit behind a late merge',
    { ran: [TABLE, INDEX, CENTS], list: [TABLE, CENTS, `${EDITED}DELETE FROM rooms; ${INDEX}`] },
    [],
  ],
  ['a marked file', { ran: [['2', CENTS]], list: [['2', `${EDITED + CENTS} + 1`]] }, []],
  [
    'a marked edit of the same index',
    { ran: [TABLE, INDEX], list: [TABLE, `${EDITED}DELETE FROM rooms; ${INDEX}`] },
    [],
  ],
  [
    'the code from before that edit',
    { ran: [TABLE, `${EDITED}DELETE FROM rooms; ${INDEX}`], list: [TABLE, INDEX] },
    [],
  ],
  [
    'a marked change of rows',
    { ran: [TABLE, CENTS], list: [TABLE, `${EDITED + CENTS} + 1`], reverted: [CENTS] },
    'conflict',
  ],
  [
    'the same in a history of 0.8',
    { ran: [TABLE, CENTS], list: [TABLE, `${EDITED + CENTS} + 1`], lacksHeader: true },
    [],
  ],
  [
    'a mark with an id',
    { ran: [TABLE, CENTS], list: [TABLE, `-- flotilla: edited from ${idOf(CENTS)}\n${CENTS} + 1`] },
    [],
  ],
  [
    'a "down" part that 0.7 stored',
    { ran: [`-- migrate:up\n${TABLE};\n-- migrate:down\nDROP TABLE rooms`], list: [TABLE], lacksHeader: true },
    [],
  ],
])('a history is compared with %s', ([, given, pending]) => {
  expect(pendingOf(given)).toEqual(pending);
});

test('without marks, exactly the texts that have not run are pending, in any order', async () => {
  const texts = fc.shuffledSubarray(Array.from({ length: 8 }, (_, at) => `CREATE TABLE t${at} (a)`));
  await fc.assert(
    fc.property(texts, texts, (ran, list) => {
      expect(pendingOf({ ran, list, reverted: ran })).toEqual(list.flatMap((sql, at) => (ran.includes(sql) ? [] : at)));
    }),
  );
});
