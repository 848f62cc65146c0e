import { syntaxOf } from '@flotilla/source-files/internal';
import { transform } from 'esbuild';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { isSameFunction, parametersOf } from './function-text.js';

test.for<[string, number]>([
  ['db => db', 0],
  ['() => 1', 0],
  ['add(db, name, { a, b } = { a: [1, 2], b: f(",", 2) },) {}', 2],
  ['function (db /*, old */, name = `a, b`) { return [1, 2]; }', 1],
  ['add(db, pattern = /[,)"]/, name) { return import.meta.url + super.name; }', 2],
  ["async ['a(b']( db, name) {}", 1],
  ['(db, ...rest) => 1', 2 ** 30],
  ['function (db) { return arguments[1]; }', 2 ** 30],
  [String(Math.max.bind(Math)), 2 ** 30],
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

test.for([
  String.raw`(db, url) => { if (!/^https?:\/\//.test(url)) { throw new Error('this is no link'); } return db.run(url).changes; }`,
  `(db, text) => { const plain = text.replace(/['"]/g, ''); return db.prepare('SELECT 1').get(plain)?.name ?? 'none'; }`,
  "(db, ids) => db.prepare(`SELECT ${ids.map((id) => { return `? /* ${id} */`; }).join(', ')} FROM guests`).all(0x10)",
  String.raw`(db) => db.exec('caf\u00e9 née\nnext', 10n, 1e-7)`,
])('a function is the same after esbuild: %s', async (text) => {
  for (const minify of [false, true]) {
    const { code } = await transform(`run = ${text}`, { minify });
    expect(isSameFunction(code.replace(/^run ?= ?/, '').replace(/;\n$/, ''), text)).toBe(true);
  }
});

test.for<[string, string, boolean]>([
  [
    "(db   , id   ) => { /* x */ ;  return (db.get('a', id, 1n)   ); }",
    '(db, id)=>{\n return db.get("a", id, 1n);\n}',
    true,
  ],
  ["(db, ids) => `${ids.map(() => '?')}`", "(db, ids)=>`${ids.map(()=>'?')}`", true],
  ['(db, a, b) => (a + b) * 2', '(db, a, b) => a + b * 2', false],
  ['(db) => /a/', '(db) => /b/', false],
  ['(db) => 1n', '(db) => 2n', false],
])('%s and %s have the same syntax: %s', ([one, other, isSame]) => {
  expect(syntaxOf(one) === syntaxOf(other)).toBe(isSame);
});

test('any text has an answer', async () => {
  const text = fc.string({ unit: fc.constantFrom(...'()[]{},.\'"`/*\\ \na', '=>', '...') });
  await fc.assert(
    fc.property(text, text, (one, other) => parametersOf(one) >= 0 && typeof isSameFunction(one, other) === 'boolean'),
  );
});
