import { callOf } from '@flotilla/machine-format/internal';
import { expect, test } from 'vitest';
import { NewerArguments } from './newer-arguments.js';
import { type MigrationScript, type Release, wordsOf } from './release.js';

const releaseOf = (sql: string, functions: Record<string, [parameters: number, text: string]>): Release => ({
  id: 0,
  schema: 1,
  migrations: [{ text: sql } as MigrationScript],
  functions: Object.entries(functions).map(([name, [parameters, text]]) => ({
    name,
    parameters,
    words: wordsOf(text),
  })),
});

const args = new NewerArguments(
  releaseOf('CREATE TABLE guests (name, room)', { add: [1, 'name'], move: [1, 'name'], save: [1, 'values(row)'] }),
  releaseOf('CREATE TABLE guests (name, room, phone_number)', {
    add: [2, 'name, phone'],
    move: [1, 'name, room'],
    save: [1, 'values(row)'],
    leave: [0, ''],
  }),
);

test.for<[string, unknown[], boolean]>([
  ['add', ['Ada'], true],
  ['add', ['Ada', undefined], true],
  ['add', ['Ada', '555'], false],
  ['move', [{ name: 'Ada', room: undefined }], true],
  ['move', [{ name: 'Ada', room: 4 }], false],
  ['save', [[{ name: 'Ada', room: 4 }], 'ignored by both'], true],
  ['save', [[{ name: 'Ada', phoneNumber: '555' }]], false],
  ['leave', [], false],
])('older code can run %s with %j: %s', ([name, values, canRun]) => {
  expect(args.obstacleTo(callOf(name, values)) === undefined).toBe(canRun);
});
