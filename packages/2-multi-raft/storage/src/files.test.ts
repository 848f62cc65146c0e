import { expect, test } from 'vitest';
import { readAhead } from './files.js';

function reading() {
  const reads: PromiseWithResolvers<string>[] = [];
  const results = readAhead({ count: 9, ahead: 2 }, (at) => (reads[at] = Promise.withResolvers<string>()).promise);
  return { reads, results, first: results.next() };
}

test('readAhead yields in order, and starts further reads only as the caller advances', async () => {
  const { reads, results, first } = reading();
  reads[1]?.resolve('second');
  reads[0]?.resolve('first');
  expect([(await first).value, reads.length]).toEqual(['first', 3]);
  expect([(await results.next()).value, reads.length]).toEqual(['second', 4]);
});

test('readAhead throws a failure at the position of its result', async () => {
  const { reads, results, first } = reading();
  reads[1]?.reject(new Error('unreadable'));
  reads[0]?.resolve('first');
  expect((await first).value).toBe('first');
  const second = results.next();
  for (const read of reads) read.resolve('later');
  await expect(second).rejects.toThrow('unreadable');
});
