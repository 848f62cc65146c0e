import { numberRanges } from '@flotilla/node/internal/health';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { table } from './table.js';

const widest = (text: string) => Math.max(...text.split('\n').map((line) => line.length));

test('columns are aligned, numbers to the right', () => {
  expect(table(['ID', 'NAME'], [[1, 'a'], [12, 'bc']])).toBe('ID  NAME\n 1  a\n12  bc\n'); // prettier-ignore
});

test('a table wider than the terminal wraps without losing text', () => {
  const reason = 'failed because the disk has no room left and nobody noticed it in time';
  const text = table(['ID', 'ADDRESS', 'LIFECYCLE'], [[1, 'wss://node-1.example:7101', reason]]);
  expect(widest(text)).toBeLessThanOrEqual(80);
  expect(text.trim().split(/\s+/).slice(5).join(' ')).toBe(reason);
});

test('addresses and names stay whole, also if the table cannot fit', () => {
  const [address, name] = [`wss://${'node-'.repeat(20)}.example:7101`, 'the server in the cellar'];
  expect(table(['NAME', 'ADDRESS'], [[{ text: name }, address]])).toContain(`${name}  ${address}\n`);
});

test('cells cannot control the terminal or add a row', () => {
  const evil = 'x\u001B[2J\nforged';
  const [, row, end] = table(['A', 'B', 'C'], [[evil, { text: evil }, { text: evil, tone: 'bad' }]]).split('\n');
  expect([row?.split('x\\u001b[2J\\nforged').length, end]).toEqual([4, '']);
});

test('an address stays whole while other cells can break at spaces', () => {
  const address = `wss://${'node-'.repeat(8)}.example:7101`;
  expect(table(['ADDRESS', 'STATE'], [[address, 'a learner that never gets a vote']])).toContain(address);
});

test('any text of short words fits 80 columns', async () => {
  const cell = fc.string({ unit: fc.constantFrom('a ', 'bb-b ', ' '), maxLength: 60 });
  await fc.assert(
    fc.property(fc.array(fc.tuple(cell, cell, cell), { minLength: 1, maxLength: 4 }), (rows) => {
      expect(widest(table(['ONE', 'TWO', 'THREE'], rows))).toBeLessThanOrEqual(80);
    }),
    { seed: 1, numRuns: 60 },
  );
});

test.each([
  [[0, 1, 2, 3], '0-3'],
  [[1, 2, 5, 7, 8, 9], '1 2 5 7-9'],
  [[], ''],
])('the numbers %j are formatted as %s', (numbers, text) => {
  expect(numberRanges(numbers)).toBe(text);
});
