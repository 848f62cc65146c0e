import { expect, test } from 'vitest';
import { TurnQueue } from './turn-queue.js';

test('jobs run in order, the first ones at once, and only so many in each turn', () => {
  const turns: (() => void)[] = [];
  const queue = new TurnQueue({ nextTurn: (turn) => void turns.push(turn) }, 2);
  let log = '';
  for (const name of 'abcde') queue.run(() => (log += name));
  for (const turn of turns) {
    log += ' ';
    turn();
  }
  queue.run(() => (log += 'f'));
  expect(log).toBe('ab cd ef');
});
