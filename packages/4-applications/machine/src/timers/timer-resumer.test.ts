import { expect, test, vi } from 'vitest';
import { turns } from '../../../../1-basics/runtime/test/real-io.js';
import { TimerResumer } from './timer-resumer.js';

test('a round begins only when the last one has ended, and a pause has passed', async () => {
  let nowMs = 0;
  const edited = Promise.withResolvers<void>();
  const edit = vi.fn(() => edited.promise);
  const timers = { awaitsCode: true, keys: new Map([['\0_machine/~{a}/failed/timer-1', 1]]) };
  const index = { group: 1, store: { latest: () => undefined }, keptTimers: { all: [timers] } };
  const resumer = new TimerResumer({
    keeper: { ledWithFailedWork: () => [index] },
    machines: { canTake: () => true },
    runtime: { now: () => nowMs },
    proposerFor: () => ({ edit }),
  } as never);
  const editsAfter = async (ms: number): Promise<number> => {
    await turns();
    nowMs += ms;
    resumer.check();
    return edit.mock.calls.length;
  };
  expect([await editsAfter(0), await editsAfter(60_000)]).toEqual([1, 1]);
  edited.resolve();
  expect([await editsAfter(4_000), await editsAfter(1_000)]).toEqual([1, 2]);
});
