import { expect, test } from 'vitest';
import { readAhead } from './read-ahead.js';

test.each([
  [{ reads: 3, bytes: Infinity }, 3],
  [{ reads: 100, bytes: 45 }, 5],
])('within the limits %j, %i reads are in flight, and results keep their order', async (limits, most) => {
  const [ahead, results] = [[] as number[], [] as number[]];
  const reads = Array.from({ length: 20 }, (_, at) => ({
    bytes: 10,
    start: async () => (ahead.push(at + 1 - results.length), at),
  }));
  for await (const result of readAhead(reads, limits)) results.push(result);
  expect(results).toEqual(reads.map((_, at) => at));
  expect(Math.max(...ahead)).toBe(most);
});

test('the first failure is thrown in its turn, and the later ones are no unhandled rejections', async () => {
  const reads = [1, 2, 3].map((at) => ({
    bytes: 1,
    start: () => (at === 1 ? Promise.resolve(at) : Promise.reject(new RangeError(`${at}`))),
  }));
  const results = readAhead(reads, { reads: 10, bytes: 10 });
  expect(await results.next()).toMatchObject({ value: 1 });
  await expect(results.next()).rejects.toEqual(new RangeError('2'));
});
