import { callOf } from '@flotilla/machine-format/internal';
import { expect, test } from 'vitest';
import { withResultCode } from '../connection/result-codes.js';
import { sqliteMessageOf } from './call-notes.js';

const { args } = callOf('search', ['Ada:secret', 'Zoë', { email: 'a@x.org' }]);

test.for([
  ['no such table: bils', 'no such table: bils'],
  ['UNIQUE constraint failed: users.email', 'UNIQUE constraint failed: users.email'],
  ['no such column: ada', 'no such column'],
  ['fts5: syntax error near "secret"', 'fts5'],
  ["bad JSON path: 'Zoë'", 'bad JSON path'],
])('the error "%s" is logged as "%s"', ([message, logged]) => {
  const wrapped = new Error('Failed query', { cause: withResultCode(new Error(message)) });
  expect(sqliteMessageOf(wrapped, args)).toBe(logged);
});

test.for([{ errcode: 1_811, errstr: 'constraint failed' }, { errcode: 1 }, {}])(
  'the text of a RAISE is not logged: %o',
  (codes) => {
    const error = Object.assign(new Error('a@x.org is too young'), { code: 'ERR_SQLITE_ERROR', ...codes });
    expect(sqliteMessageOf(error, args)).not.toMatch(/x\.org|young/);
  },
);

test('other errors have no message of SQLite, also if their causes form a circle', () => {
  const error = new Error('own');
  error.cause = error;
  expect([sqliteMessageOf(error, args), sqliteMessageOf('text', args)]).toEqual([undefined, undefined]);
});
