import { expect, test } from 'vitest';
import { MovePace } from './move-pace.js';

test('moves start one after the other, and a later move of a group queues again', () => {
  const pace = new MovePace();
  const dueAt = (nowMs: number) => [1, 2, 3].filter((group) => pace.isDue(group, 8, nowMs));
  expect(dueAt(0)).toEqual([1]);
  expect(dueAt(300)).toEqual([1, 2]);
  pace.forget(1);
  expect(dueAt(600)).toEqual([2, 3]);
  expect(dueAt(900)).toEqual([1, 2, 3]);
});

test('a thousand moves start within ten seconds', () => {
  const pace = new MovePace();
  const groups = Array.from({ length: 1_000 }, (_, group) => group);
  const dueAt = (nowMs: number) => groups.filter((group) => pace.isDue(group, 1_000, nowMs)).length;
  expect([dueAt(0), dueAt(10_000)]).toEqual([1, 1_000]);
});

test('moves start further apart while the cluster is busy', () => {
  const pace = new MovePace();
  const startsWithin = (ms: number, nowMs: number, requests: readonly number[]) => {
    const groups = [1, 2, 3, 4];
    pace.weigh(new Map(requests.entries()));
    for (const group of groups) pace.forget(group);
    for (const group of groups) pace.isDue(group, 8, nowMs);
    return groups.filter((group) => pace.isDue(group, 8, nowMs + ms)).length;
  };
  expect(startsWithin(1_000, 0, [60, 60])).toBe(2);
  expect(startsWithin(1_000, 10_000, [40, 40])).toBe(4);
});
