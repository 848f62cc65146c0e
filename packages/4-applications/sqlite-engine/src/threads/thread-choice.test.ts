import { expect, test } from 'vitest';
import { threadFor } from './thread-choice.js';

const THREADS = [
  { room: 'reserved', since: 0, lastPath: 'large' },
  { room: 'full', since: 2, lastPath: 'small' },
  { room: 'full', since: 1, lastPath: 'small' },
  { room: 'free', since: 3, lastPath: 'small' },
] as const;

test('a new tenant goes to a thread with room, then to the coldest full one, and last to one with a large tenant', () => {
  expect([4, 3, 1].map((count) => threadFor('new', THREADS.slice(0, count), undefined, 4).since)).toEqual([3, 1, 0]);
});

test('a tenant leaves its thread only to spare a busy large tenant', () => {
  const [reserved, full, , free] = THREADS;
  expect(threadFor('other', THREADS, reserved, 4)).toBe(free);
  expect(threadFor('other', THREADS, full, 4)).toBe(full);
  expect(threadFor('large', THREADS, reserved, 4)).toBe(reserved);
  expect(threadFor('other', THREADS, reserved, 2_000)).toBe(reserved);
  expect(threadFor('other', [{ ...reserved, since: -1 }, reserved], reserved, 4)).toBe(reserved);
});
