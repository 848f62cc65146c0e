import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { BUSY_SENDS, DelayedSend, SEND_DELAY_MS } from './delayed-send.js';

const newBatch = () => ({ dueAtMs: undefined });

test('messages wait only on a busy node, and only until the timer', async () => {
  const world = new VirtualWorld({ seed: 1 });
  const whenDue: boolean[] = [];
  const batch = newBatch();
  const delayed: DelayedSend = new DelayedSend(world.createRuntime(), () => whenDue.push(delayed.mayWait(batch)));
  for (let sends = 1; sends <= BUSY_SENDS; sends++) {
    delayed.sent();
    expect(delayed.mayWait(batch)).toBe(sends === BUSY_SENDS);
  }
  await world.advance(SEND_DELAY_MS + 1);
  expect(whenDue).toEqual([false]);
  delayed.sent();
  expect(delayed.mayWait(newBatch())).toBe(false);
});

test('each batch has its own deadline, and only a long pause ends a busy time', async () => {
  const world = new VirtualWorld({ seed: 1 });
  const delayed = new DelayedSend(world.createRuntime(), () => undefined);
  for (let sends = 0; sends < 2 * BUSY_SENDS; sends++) delayed.sent();
  const [older, younger] = [newBatch(), newBatch()];
  delayed.mayWait(older);
  await world.advance(SEND_DELAY_MS - 1);
  delayed.mayWait(younger);
  await world.advance(1);
  expect([delayed.mayWait(older), delayed.mayWait(younger)]).toEqual([false, true]);
  for (const pauseMs of [20, 100]) {
    await world.advance(pauseMs);
    delayed.sent();
    expect(delayed.mayWait(newBatch())).toBe(pauseMs === 20);
  }
});
