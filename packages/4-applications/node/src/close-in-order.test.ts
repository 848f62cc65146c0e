import { expect, test } from 'vitest';
import { closeInOrder } from './close-in-order.js';

test('if a step fails, the later steps still run in order, and its error is thrown', async () => {
  const closed: string[] = [];
  const failure = new Error('cannot close');
  const closing = closeInOrder(
    () => Promise.reject(failure),
    async () => void closed.push('second'),
    async () => void closed.push('third'),
  );
  await expect(closing).rejects.toBe(failure);
  expect(closed).toEqual(['second', 'third']);
});
