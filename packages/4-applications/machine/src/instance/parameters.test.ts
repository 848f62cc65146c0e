import { expect, test } from 'vitest';
import { argumentsTaken, countsInText, parametersInText } from './parameters.js';

test.each<[string, number]>([
  ['() => 1', 0],
  ["async (amount, currency = 'EUR, (really)') => amount", 2],
  ['charge({ a, b }, [c]) { return super.charge(this.#own) }', 2],
  ['async *charge(a) { yield "arguments" }', 1],
  ['function (a) { return arguments[1] }', Infinity],
  ['async amount => [amount, 2]', 1],
  ['[name(1, 2)](a, /* b, */ c,) {}', 2],
  ['(a = /[),]/, b = `${1, 2},)`, { c, ...d } = {}, e = (f, g) => 1) => a', 4],
  ['function async(a) { return `${arguments[1]}` }', Infinity],
  ['(a, ...rest) => a', Infinity],
  ['function () { [native code] }', Infinity],
])('%s takes %d arguments', (text, count) => {
  expect(parametersInText(text)).toBe(count);
});

test.each<[string, number]>([
  ['(a, b) => a', 1],
  ['(a, b) => b', 2],
  ['async a => 1', 0],
  ['a => a', 1],
  ['daily(a, b,) { /* b */ a.b("b", `b`, a?.b, { b: 1, c: 2, b: 3 }) }', 1],
  ['(a, unused) => a / 2', 1],
  ['(a, b) => ({ b })', 2],
  ['(a, b) => ({ [b]: 1 })', 2],
  ['(a, b) => [...b]', 2],
  ['(a, b) => a ? b : 1', 2],
  ['(a, b) => `${b}`', 2],
  ['(a, b) => { switch (a) { case 1, b: } }', 2],
  ['(a, b) => a.map((b) => 1)', 2],
  ['(a = () => b, b) => 1', 2],
  ['(a, b = 1) => a', 2],
  ['(a, { b }) => a', 2],
  ['(a, []) => a', 2],
  ['(a, b) => eval(a)', 2],
  ['(a, b) => \\u0062', 2],
  ['(a, b) => { a = function () {} / b / 2 }', 2],
  ['function (a, b) { return arguments[1] }', Infinity],
  ['(a, ...b) => a', Infinity],
])('%s may read %d arguments', (text, read) => {
  expect(countsInText(text)).toEqual({ declared: parametersInText(text), read });
});

test('an argument is taken if it has a parameter, and is not left out', () => {
  const taken = [[], [1], [1, undefined], [undefined, 2], [1, 2, 3]].map((args) => argumentsTaken(2, args));
  expect(taken).toEqual([0, 1, 1, 2, 2]);
});
