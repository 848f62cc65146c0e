import { expect, test } from 'vitest';
import { GroupCommit } from './group-commit.js';

test('an idle group submits at once, and a busy one collects changes until a round has ended, also by failing', async () => {
  const turns: (() => void)[] = [];
  const commit = new GroupCommit({ nextTurn: (callback) => void turns.push(callback) });
  const submitted = new Map<string, PromiseWithResolvers<string>>();
  const join = (group: number, name: string) =>
    commit.join(group, () => {
      const entry = Promise.withResolvers<string>();
      submitted.set(name, entry);
      return entry.promise;
    });
  const turn = async () => {
    for (let step = 0; step < 10; step++) await Promise.resolve();
    for (const callback of turns.splice(0)) callback();
    return [...submitted.keys()].join('');
  };

  const [a, b, c] = [join(1, 'a'), join(1, 'b'), join(1, 'c')];
  expect([...submitted.keys()]).toEqual(['a']);
  expect(await turn()).toBe('abc');
  void Promise.all([join(1, 'd'), join(1, 'e'), join(2, 'x')]);
  expect(await turn()).toBe('abcx');

  submitted.get('b')?.resolve('done');
  expect(await b).toBe('done');
  expect(await turn()).toBe('abcx');
  submitted.get('c')?.reject(new Error('lost'));
  await expect(c).rejects.toThrow('lost');
  expect(await turn()).toBe('abcxde');
  submitted.get('a')?.resolve('late');
  expect(await a).toBe('late');
});
