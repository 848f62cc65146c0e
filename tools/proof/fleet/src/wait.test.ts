import { expect, test } from 'vitest';
import { until } from './wait.js';

const fail = (): never => {
  throw new Error('no answer');
};

test('until returns the first value that is neither undefined nor false', async () => {
  const values = [undefined, false, 0];
  expect(await until('a value', () => values.shift())).toBe(0);
});

test('an error of the condition fails the wait at once', async () => {
  await expect(until('an answer', fail)).rejects.toThrow(/^no answer$/);
});

test('with retryErrors, the timeout reports the last error and the explanation', async () => {
  const waiting = until('an answer', fail, { timeoutMs: 20, retryErrors: true, explain: () => 'the log' });
  await expect(waiting).rejects.toThrow('timed out after 0 s: an answer\nno answer\nthe log');
});

test('a hopeless wait checks the condition once more before it fails', async () => {
  const options = { isHopeless: () => true };
  expect(await until('an exit', () => true, options)).toBe(true);
  await expect(until('an exit', () => false, options)).rejects.toThrow('can no longer happen: an exit');
});
