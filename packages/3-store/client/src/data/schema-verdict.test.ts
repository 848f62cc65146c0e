import { expect, test } from 'vitest';
import { z } from 'zod';
import { accepted } from './json-values.js';
import { verdictNow } from './schema-verdict.js';

test('a synchronous check that throws is told from an asynchronous one', () => {
  expect(() => verdictNow(z.string().transform(BigInt), 'twelve')).toThrow(SyntaxError);
  expect(
    verdictNow(
      z.string().refine(async () => true),
      '',
    ),
  ).toBeUndefined();
});

test('any falsy `issues` is a success, and an empty list is a failure', () => {
  expect(accepted('key', { value: 1, issues: null as never })).toBe(1);
  expect(() => accepted('key', { issues: [] })).toThrow('InvalidValue');
});
