import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { MemberTurns } from './member-turns.js';

test('the others wait for a member that came too late: until its next entry applies, or its time is over', async () => {
  const world = new VirtualWorld();
  const runtime = world.createRuntime();
  const turns = new MemberTurns(runtime);
  const waitedMs = async (meanwhile: () => void): Promise<number> => {
    const startMs = runtime.now();
    turns.saw(2, false, 6_000);
    const ended = turns.whenNext(1, () => true).then(() => runtime.now() - startMs);
    runtime.setTimer(3_500, meanwhile);
    await world.advance(60_000);
    return await ended;
  };
  expect(await waitedMs(() => turns.saw(2, true))).toBe(3_500);
  expect(await waitedMs(() => undefined)).toBe(7_000);
  expect(await waitedMs(() => turns.saw(2, false, 9_000))).toBe(13_500);
});
