import { expect, test } from 'vitest';
import { argumentsTaken, parametersInText } from './parameters.js';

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

test('an argument is taken if it has a parameter, and is not left out', () => {
  const taken = [[], [1], [1, undefined], [undefined, 2], [1, 2, 3]].map((args) => argumentsTaken(2, args));
  expect(taken).toEqual([0, 1, 1, 2, 2]);
});
