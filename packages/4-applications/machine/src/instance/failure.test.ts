import { expect, test } from 'vitest';
import { failureOf } from './failure.js';

test('the body of a response that is thrown keeps the message of its error', () => {
  expect(failureOf({ error: { message: 'overloaded' } })).toEqual({ name: 'Error', message: 'overloaded' });
});

test('a long message is not cut within an emoji', () => {
  expect(failureOf(`a${'😀'.repeat(600)}`).message).toBe(`a${'😀'.repeat(499)}`);
});
