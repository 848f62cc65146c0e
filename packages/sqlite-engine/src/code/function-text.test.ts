import fc from 'fast-check';
import { expect, test } from 'vitest';
import { isSameFunction, parametersOf, plainTextOf } from './function-text.js';

test.for<[string, number]>([
  ['db => db', 0],
  ['() => 1', 0],
  ['add(db, name, { a, b } = { a: [1, 2], b: f(",", 2) },) {}', 2],
  ['function (db /*, old */, name = `a, b`) { return [1, 2]; }', 1],
  ['(db, ...rest) => 1', 2 ** 30],
])('%s takes %d arguments', ([text, count]) => {
  expect(parametersOf(text)).toBe(count);
});

const ADD = "(db, name) => drizzle(db).insert(guests).values({ name, kind: 'plain guest' }).run()";

test.for<[string, string, boolean]>([
  ['minified', '(a,b)=>c(a).insert(d).values({name:b,kind:"plain guest"}).run()', true],
  [
    'with imports as properties',
    '(db, name) => (0, import_1.drizzle)(db).insert(import_2.guests).values({ name, kind: `plain guest` }).run()',
    true,
  ],
  ['wrapped', '(db, ...args) => { check(db); return command(db, ...args); }', false],
  ['wrapped with its parameters', '(db, name) => (check(db), commands.add(db, name))', false],
  ['with another string', ADD.replace('plain', 'honoured'), false],
  ['with one more check', ADD.replace('=>', '=> db.caller &&'), false],
])('a function is compared with one that is %s', ([, given, isSame]) => {
  expect(isSameFunction(given, ADD)).toBe(isSame);
});

const SELL = "(db, euros) => { if (euros > 1_000.5) return 0.5; return db.run('VALUES (? + 1)', euros * 100); }";

test.for<[string, string, boolean]>([
  ['1_000.5', '1000.5', true],
  ['0.5;', '.5;', true],
  ['100', '1e2', true],
  ['* 100', '* 10', false],
  ['* 100', '/ 100', false],
  ['+ 1', '+ 2', false],
  ['if (euros > 1_000.5) return 0.5;', '', false],
])('with %s replaced by %s, a function is the same: %s', ([old, replacement, isSame]) => {
  expect(isSameFunction(SELL.replace(old, replacement), SELL)).toBe(isSame);
});

test('Node and Deno give a function with types the same plain text', () => {
  expect(plainTextOf("(db          , id        ) => { /* x */ return (db.get('a', id)       ); }")).toBe(
    plainTextOf('(db, id)=>{\n return db.get("a", id);\n}'),
  );
});

test('any text has an answer', () => {
  const text = fc.string({ unit: fc.constantFrom(...'()[]{},.\'"`/*\\ \na', '=>', '...') });
  fc.assert(
    fc.property(text, text, (one, other) => parametersOf(one) >= 0 && typeof isSameFunction(one, other) === 'boolean'),
  );
});
