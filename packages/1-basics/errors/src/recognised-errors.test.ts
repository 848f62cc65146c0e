import { expect, test } from 'vitest';
import { awaitsRenewal, unauthorized } from './named-errors.js';
import { awaitsToken, tokenExpired, unknownOperation, WATCHES_OF_CONNECTION } from './recognised-errors.js';
import { decodeError, encodeError } from './wire-form.js';

test('the texts by which the other side recognises errors stay as they are', () => {
  expect([unknownOperation('x').details.reason, WATCHES_OF_CONNECTION]).toEqual([
    'unknown operation "x"',
    'watches on one connection',
  ]);
});

test.each([
  ['any words with the field', awaitsRenewal('token', 'too late'), true],
  ['an expired token', tokenExpired(), true],
  ['other words that end alike', unauthorized('the certificate has expired'), false],
])('whether a refusal awaits a token survives the wire: %s', (_, error, awaits) => {
  expect(awaitsToken(decodeError(encodeError(error)))).toBe(awaits);
});
