import { expect, test } from 'vitest';
import { bestForNewTenant } from './thread-choice.js';

test('a new tenant goes to a thread with room, then to the coldest full one, and last to one with a large tenant', () => {
  const threads = [
    { room: 'reserved', since: 0 },
    { room: 'full', since: 2 },
    { room: 'full', since: 1 },
    { room: 'free', since: 3 },
  ] as const;
  expect([4, 3, 1].map((count) => bestForNewTenant(threads.slice(0, count)).since)).toEqual([3, 1, 0]);
});
