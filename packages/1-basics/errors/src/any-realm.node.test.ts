import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { isArrayBuffer, isBytes, isError, isMap } from './any-realm.js';
import { toFlotillaError } from './wire-form.js';

test('each check knows its own type from another realm, and nothing else', () => {
  const values = runInNewContext(
    '[new Uint8Array(1), new ArrayBuffer(1), new Map(), new TypeError(), {}, null]',
  ) as unknown[];
  for (const [at, check] of [isBytes, isArrayBuffer, isMap, isError].entries()) {
    expect([...values.keys()].filter((each) => check(values[each]))).toEqual([at]);
  }
});

test('an abort from another realm is an abort', () => {
  expect(toFlotillaError(runInNewContext('Object.assign(new Error(), { name: "AbortError" })')).code).toBe('Aborted');
});
