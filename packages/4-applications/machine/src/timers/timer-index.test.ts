import { encodeTimer, TIMER_PREFIX, timerIdOf } from '@flotilla/machine-format/internal';
import { expect, test } from 'vitest';
import { dueTimers } from './timer-index.js';

function storeWith(count: number, argumentBytes: number) {
  const value = encodeTimer({ name: 'done', args: new Uint8Array(argumentBytes) });
  const keys = Array.from({ length: count }, (_, at) => `head${TIMER_PREFIX}${timerIdOf(10 * (at + 1), at)}`);
  return { ascending: () => keys.map((key) => [key, { newest: { value } }]), latest: () => ({ value }) } as never;
}

test('a batch of due timers ends at its time, and after a mebibyte', () => {
  expect(dueTimers(storeWith(5, 10), 'head', 30).size).toBe(3);
  expect(dueTimers(storeWith(5, 600_000), 'head', 50).size).toBe(2);
});
