import { expect, test } from 'vitest';
import { addedColumns } from './added-columns.js';

const FIRST = 'CREATE TABLE payments (id INTEGER, amount DECIMAL(5, 2), CHECK (id > 0)); CREATE TABLE fees (currency)';
const listOf = (...texts: string[]) => ({ schema: 1, migrations: texts.map((text) => ({ text }) as never) });

test.for<[string, string[], string[]]>([
  ['ALTER TABLE "payments" ADD COLUMN `phone_number` TEXT', [], ['phonenumber']],
  [
    'CREATE TABLE next (id, amount, currency); DROP TABLE payments; ALTER TABLE next RENAME TO payments',
    [],
    ['currency'],
  ],
  ['ALTER TABLE payments ADD currency', ['fees'], []],
  ['ALTER TABLE payments ADD currency', ['fees', 'payments'], ['currency']],
  ["CREATE TABLE notes (text); INSERT INTO fees VALUES ('; ALTER TABLE fees ADD x')", [], []],
])('%s, for a function with the words %j, adds %j', ([text, words, added]) => {
  expect(addedColumns(listOf(FIRST), listOf(FIRST, text))(words)).toEqual(added);
});
