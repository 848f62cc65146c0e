import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { BUSY_SENDS, DelayedSend, SEND_DELAY_MS } from './delayed-send.js';

test('messages wait only on a busy node, and only until the timer', async () => {
  const world = new VirtualWorld({ seed: 1 });
  const whenDue: boolean[] = [];
  const delayed: DelayedSend = new DelayedSend(world.createRuntime(), () => whenDue.push(delayed.mayWait()));
  for (let sends = 1; sends <= BUSY_SENDS; sends++) {
    delayed.sent();
    expect(delayed.mayWait()).toBe(sends === BUSY_SENDS);
  }
  await world.advance(SEND_DELAY_MS + 1);
  expect(whenDue).toEqual([false]);
  delayed.sent();
  expect(delayed.mayWait()).toBe(false);
});
