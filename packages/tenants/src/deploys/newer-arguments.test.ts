import { callOf } from '@flotilla/machine-format/internal';
import { expect, test } from 'vitest';
import { NewerArguments, SeenArguments } from './newer-arguments.js';
import { ANY_PARAMETERS, type MigrationScript, type Release, wordsOf } from './release.js';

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

const TABLE = 'CREATE TABLE guests (name, room)';
const older = releaseOf(TABLE, {
  add: [1, 'name'],
  move: [1, 'name'],
  save: [1, 'values(row)'],
  wrapped: [ANY_PARAMETERS, 'args'],
});
const seen = new SeenArguments(older);
seen.note(callOf('wrapped', ['Ada']));
const args = new NewerArguments(
  older,
  releaseOf(`${TABLE}; ALTER TABLE guests ADD phone_number; CREATE TABLE invoices (currency)`, {
    add: [2, 'name, phone'],
    move: [1, 'name, room'],
    save: [1, 'values(row)'],
    wrapped: [ANY_PARAMETERS, 'args'],
    leave: [0, ''],
  }),
  seen,
);

test.for<[string, unknown[], boolean]>([
  ['add', ['Ada'], true],
  ['add', ['Ada', undefined], true],
  ['add', ['Ada', '555'], false],
  ['move', [{ name: 'Ada', room: undefined }], true],
  ['move', [{ name: 'Ada', room: 4 }], false],
  ['save', [[{ name: 'Ada', room: 4 }], 'ignored by both'], true],
  ['save', [[{ name: 'Ada', phoneNumber: '555' }]], false],
  ['save', [{ currency: 'EUR' }], true],
  ['wrapped', ['Grace'], true],
  ['wrapped', ['Grace', '555'], false],
  ['leave', [], false],
])('older code can run %s with %j: %s', ([name, values, canRun]) => {
  expect(args.obstacleTo(callOf(name, values)) === undefined).toBe(canRun);
});

test('a table that takes the place of another may have new columns', () => {
  const sql = `${TABLE}; CREATE TABLE next (name, room, phone); DROP TABLE guests; ALTER TABLE next RENAME TO guests`;
  const rebuilt = new NewerArguments(older, releaseOf(sql, { save: [1, 'values(row)'] }), seen);
  expect(rebuilt.obstacleTo(callOf('save', [{ phone: '555' }]))).toBeDefined();
});

test('a column is new although another table has its name, except for the functions of that table', () => {
  const tables = `${TABLE}; CREATE TABLE "staff" (id INT CHECK (id IN (1, 2)), \`phone\` TEXT)`;
  const functions = { arrive: [1, 'insert(guests)'], hire: [1, 'insert(staff)'], save: [1, 'row'] } as const;
  const [before, after] = [tables, `${tables}; ALTER TABLE guests ADD COLUMN phone TEXT`].map((sql) =>
    releaseOf(sql, functions as never),
  );
  const added = new NewerArguments(before!, after!, seen);
  const canRun = (name: string): boolean => added.obstacleTo(callOf(name, [{ phone: '555', text: '' }])) === undefined;
  expect(Object.keys(functions).filter(canRun)).toEqual(['hire']);
});

test.for<[string, boolean]>([
  ['CREATE INDEX by_name ON guests (name)', true],
  ['ALTER TABLE guests ADD phone', false],
])('a wrapped function that has had no call can run beside %s: %s', ([sql, canRun]) => {
  const newer = { ...releaseOf(`${TABLE}; ${sql}`, { wrapped: [ANY_PARAMETERS, 'args'] }), schema: 2 };
  const unseen = new NewerArguments(older, newer, new SeenArguments(older));
  expect(unseen.obstacleTo(callOf('wrapped', ['Ada'])) === undefined).toBe(canRun);
});

test.for<[number | undefined, number | undefined, boolean]>([
  [7, 7, true],
  [7, 8, false],
  [undefined, undefined, false],
])('with the digests %s and %s of the code, a new column lets all calls run: %s', ([before, after, canRun]) => {
  const newer = releaseOf(`${TABLE}; ALTER TABLE guests ADD phone`, { wrapped: [ANY_PARAMETERS, 'args'] });
  const added = new NewerArguments({ ...older, code: before }, { ...newer, code: after }, new SeenArguments(older));
  expect(added.obstacleTo(callOf('wrapped', [{ phone: '555' }])) === undefined).toBe(canRun);
});
