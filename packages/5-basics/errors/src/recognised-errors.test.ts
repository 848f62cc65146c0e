import { expect, test } from 'vitest';
import { awaitsRenewal, unauthorized } from './named-errors.js';
import {
  awaitsToken,
  removedFromCluster,
  tokenExpired,
  unknownOperation,
  WATCHES_OF_CONNECTION,
} from './recognised-errors.js';
import { decodeError, encodeError } from './wire-form.js';

test('the texts by which earlier releases recognise errors stay as they are', () => {
  expect([tokenExpired().details.reason, unknownOperation('x').details.reason, WATCHES_OF_CONNECTION]).toEqual([
    'the token has expired',
    'unknown operation "x"',
    'watches on one connection',
  ]);
  expect(removedFromCluster(2).message).toContain('was taken out of the cluster');
});

test.each([
  ['any words with the field', awaitsRenewal('token', 'too late'), true],
  ['the refusal of release 0.5', unauthorized('the token has expired'), true],
  ['other words that end alike', unauthorized('the certificate has expired'), false],
])('whether a refusal awaits a token survives the wire: %s', (_, error, awaits) => {
  expect(awaitsToken(decodeError(encodeError(error)))).toBe(awaits);
});
