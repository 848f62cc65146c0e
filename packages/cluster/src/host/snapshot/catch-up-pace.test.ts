import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { CatchUpPace } from './catch-up-pace.js';

const MIB = 1_048_576;

/** The size of a log after a minute in which 10 MiB/s were offered. */
async function logMiBAfterMinute(isSending: boolean): Promise<number> {
  const world = new VirtualWorld({ seed: 1 });
  const pace = new CatchUpPace(world.createRuntime());
  const state = { isThrottled: false };
  const group = { log: { bytes: 0 }, requests: { throttleProposals: (is: boolean) => void (state.isThrottled = is) } };
  for (let step = 0; step < 600; step++) {
    if (!state.isThrottled) group.log.bytes += MIB;
    pace.applied(group, isSending);
    await world.advance(100);
  }
  expect(pace.heldBytes(group)).toBe(isSending ? group.log.bytes : 0);
  return group.log.bytes / MIB;
}

test('commands slow down, but go on, while a snapshot holds a long log, and only then', async () => {
  const paced = await logMiBAfterMinute(true);
  expect(paced).toBeGreaterThan(64);
  expect(paced).toBeLessThan(96);
  expect(await logMiBAfterMinute(false)).toBe(600);
});
