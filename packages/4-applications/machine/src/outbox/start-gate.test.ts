import { expect, test } from 'vitest';
import { StartGate } from './start-gate.js';

test.each([
  [0, [0, 0, 0]],
  [25, [0, 1, 2]],
])('effects that compute for %i ms start in the turns %j', async (computeMs, expected) => {
  const tasks: (() => void)[] = [];
  let now = 0;
  let turn = 0;
  const gate = new StartGate({ now: () => now, nextTurn: (task) => void tasks.push(task) });
  const starts = expected.map(async () => {
    await gate.pass();
    now += computeMs;
    return turn;
  });
  for (; tasks.length > 0; turn++) for (const task of tasks.splice(0)) await Promise.resolve(task());
  expect(await Promise.all(starts)).toEqual(expected);
});
