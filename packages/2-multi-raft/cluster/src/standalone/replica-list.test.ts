import { expect, test } from 'vitest';
import { ReplicaList } from './replica-list.js';

test('changes of different groups share a save, and those of one group keep their order', async () => {
  const steps: string[] = [];
  const list = new ReplicaList([], async (held) => void steps.push(`save ${held.map(({ group }) => group).join()}`));
  const add = (group: number) => list.add(group, [1], () => steps.push(`open ${group}`));
  await Promise.all([add(2), add(2), list.remove(2, async () => void steps.push('drop 2')), add(1), add(2)]);
  expect(steps).toEqual(['save 1,2', 'open 2', 'open 1', 'save 1', 'drop 2', 'save 1,2', 'open 2']);
});

test('a failed save fails its changes, and not the next ones', async () => {
  const outcomes = [() => Promise.reject(new Error('no disk'))];
  const list = new ReplicaList([], async () => await outcomes.pop()?.());
  const opened: number[] = [];
  const add = (group: number) => list.add(group, [1], () => opened.push(group));
  const settled = await Promise.allSettled([add(1), add(2), add(2)]);
  expect(settled.map(({ status }) => status)).toEqual(['rejected', 'rejected', 'fulfilled']);
  expect([opened, list.all.map(({ group }) => group)]).toEqual([[2], [2]]);
});
