import { expect, test } from 'vitest';
import { failureOf } from './failure.js';

test('the body of a response that is thrown keeps the message of its error', () => {
  expect(failureOf({ error: { message: 'overloaded' } })).toEqual({ name: 'Error', message: 'overloaded' });
});
