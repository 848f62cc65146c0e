import { expect, test } from 'vitest';
import { isOtherLoopbackName } from './own-seeds.js';

test.each([
  ['ws://[::1]:7101', true],
  ['ws://localhost:7101', true],
  ['ws://127.0.0.2:7101', false],
  ['ws://[::1]:7102', false],
  ['wss://[::1]:7101', false],
  ['ws://10.0.0.1:7101', false],
])('%s means a node that listens on ws://127.0.0.1:7101: %s', (seed, expected) => {
  expect(isOtherLoopbackName(seed, ['ws://127.0.0.1:7101'])).toBe(expected);
});
