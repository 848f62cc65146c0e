import fc from 'fast-check';
import { expect, test } from 'vitest';
import { numberRanges } from './number-ranges.js';
import { table } from './table.js';

const widest = (text: string) => Math.max(...text.split('\n').map((line) => line.length));

test('columns are aligned, numbers to the right', () => {
  expect(table(['ID', 'NAME'], [[1, 'a'], [12, 'bc']])).toBe('ID  NAME\n 1  a\n12  bc\n'); // prettier-ignore
});

test('a table that is wider than a terminal goes on in further lines, and loses nothing', () => {
  const address = `wss://${'node-'.repeat(10)}.example:7101`;
  const reason = 'failed because the disk has no room left and nobody noticed it in time';
  const text = table(['ID', 'ADDRESS', 'LIFECYCLE'], [[1, address, reason]]);
  expect(widest(text)).toBeLessThanOrEqual(80);
  const cells = text.split('\n').slice(1);
  expect(cells.join('').replaceAll(/\s/g, '')).toHaveLength(`1${address}${reason}`.replaceAll(' ', '').length);
  expect(cells[0]).toMatch(/^ 1 {2}wss:\S+ +failed because/);
});

test('an address stays whole while other cells can break at spaces', () => {
  const address = `wss://${'node-'.repeat(8)}.example:7101`;
  expect(table(['ADDRESS', 'STATE'], [[address, 'a learner that never gets a vote']])).toContain(address);
});

test('any text fits 80 columns', () => {
  const cell = fc.string({ unit: fc.constantFrom('a', 'b', ' ', '-'), maxLength: 120 });
  fc.assert(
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
])('%j are written %s', (numbers, text) => {
  expect(numberRanges(numbers)).toBe(text);
});
