import { expect, test } from 'vitest';
import { AttemptSlots } from './attempt-slots.js';

test('a group whose attempts take all shared slots holds up no other group', async () => {
  const slots = new AttemptSlots();
  const ends = new Map<number, (() => void)[]>([1, 2].map((group) => [group, []]));
  const begin = (group: number, count: number) =>
    Array.from({ length: count }, () => slots.run(group, () => new Promise<void>((end) => ends.get(group)!.push(end))));
  const running = async () => {
    for (let step = 0; step < 10; step++) await Promise.resolve();
    return Array.from(ends.values(), ({ length }) => length);
  };
  const end = (group: number, count: number) => {
    for (const each of ends.get(group)!.splice(0, count)) each();
    return running();
  };
  const all = Promise.all([...begin(1, 2_000), ...begin(2, 200)]);
  expect(await running()).toEqual([1_024, 64]);
  expect(await end(2, 10)).toEqual([1_024, 64]);
  expect(await end(1, 100)).toEqual([924, 100]);
  while ((await running()).some((count) => count > 0)) await Promise.all([end(1, 2_000), end(2, 200)]);
  expect(await all).toHaveLength(2_200);
});
