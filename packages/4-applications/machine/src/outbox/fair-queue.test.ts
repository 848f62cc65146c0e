import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { FairQueue } from './fair-queue.js';

const ownerOf = (item: string): string => item.charAt(0);

test('owners take turns, and the items of each keep their order', () => {
  const queue = new FairQueue(9, ownerOf);
  for (const item of ['a1', 'a2', 'a3', 'b1', 'b2', 'b3', 'c1']) queue.add(item);
  expect(Array.from({ length: 7 }, () => queue.take()).join(' ')).toBe('a1 b1 c1 a2 b2 a3 b3');
});

test('fewer than twice the limit run, and an owner waits with nothing running only while as many others are served', async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.oneof(fc.constantFrom('a', 'a', 'b', 'c', 'd'), fc.nat(9)), { size: 'medium' }),
      (steps) => {
        const queue = new FairQueue(3, ownerOf);
        const running: string[] = [];
        for (const [at, step] of steps.entries()) {
          if (typeof step === 'string') queue.add(step + at);
          else for (const item of running.splice(step, 1)) queue.finish(item);
          for (let item; (item = queue.take()) !== undefined;) running.push(item);
          const served = new Set(running.map(ownerOf));
          const mayWait = (item: string): boolean => (served.has(ownerOf(item)) ? running.length : served.size) >= 3;
          expect(running.length < 6 && [...queue].every(mayWait)).toBe(true);
        }
      },
    ),
  );
});
