import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { CatchUpPace, type PacedGroup } from './catch-up-pace.js';

const MIB = 1_048_576;
const PEER = 2;

/** A leader that is offered 10 entries of 1 MiB a second. */
function underLoad(learners: number[] = []) {
  const world = new VirtualWorld({ seed: 1 });
  const pace = new CatchUpPace(world.createRuntime());
  const state = { isThrottled: false, isPeerActive: true, stored: 0 };
  const group = {
    isLeader: true,
    appliedIndex: 0,
    isRecentlyActive: () => state.isPeerActive,
    raw: { term: 1, match: () => Math.floor(state.stored) },
    log: { bytes: 0, bytesAfter: (index: number): number | undefined => group.log.bytes - index * MIB },
    confState: { learners },
    requests: { throttleProposals: (is: boolean) => void (state.isThrottled = is) },
  };
  /** Resolves to the number of entries that were accepted. */
  const run = async (seconds: number, { isSending = false, storedPerSecond = 0 } = {}): Promise<number> => {
    const before = group.appliedIndex;
    for (let step = 0; step < 10 * seconds; step++) {
      if (!state.isThrottled) group.log.bytes = ++group.appliedIndex * MIB;
      pace.applied(group satisfies PacedGroup, isSending);
      state.stored = Math.min(group.appliedIndex, state.stored + storedPerSecond / 10);
      await world.advance(100);
    }
    return group.appliedIndex - before;
  };
  return { pace, state, group, run };
}

/** The peer has got a snapshot, and lacks 50 entries. */
async function afterTransfer(learners: number[] = []) {
  const load = underLoad(learners);
  await load.run(5);
  load.pace.trailing.add(load.group, PEER, 0);
  const runUntilReleased = async (storedPerSecond: number): Promise<number> => {
    let seconds = 0;
    for (; seconds < 300 && load.pace.trailing.neededAfter(load.group) < Infinity; seconds++)
      await load.run(1, { storedPerSecond });
    return seconds;
  };
  return { ...load, runUntilReleased };
}

test('commands slow down, but go on, while a snapshot holds a long log, and only then', async () => {
  const paced = await underLoad().run(60, { isSending: true });
  expect(paced).toBeGreaterThan(64);
  expect(paced).toBeLessThan(96);
  expect(await underLoad().run(60)).toBe(600);
});

test('a peer that is slower than the commands catches up after its snapshot, and then slows nothing', async () => {
  const { run, runUntilReleased } = await afterTransfer();
  expect(await runUntilReleased(4)).toBeLessThan(60);
  expect(await run(10, { storedPerSecond: 4 })).toBe(100);
});

test('a fast peer slows no command', async () => {
  const { run } = await afterTransfer();
  expect(await run(30, { storedPerSecond: 30 })).toBe(300);
});

test('commands go on at the least rate while a peer stores nothing', async () => {
  const { run } = await afterTransfer();
  await run(10);
  expect(await run(60)).toBeGreaterThan(25);
  expect(await run(60)).toBeLessThan(35);
});

test('a learner gets time for its promotion, but does not slow the commands for ever', async () => {
  const asVoter = await (await afterTransfer()).runUntilReleased(4);
  expect(await (await afterTransfer([PEER])).runUntilReleased(4)).toBe(asVoter + 10);
});

test('the log is kept through a silence of seconds, but not for a peer that is down', async () => {
  const { pace, group, state, run } = await afterTransfer();
  await run(20);
  state.isPeerActive = false;
  await run(10);
  expect(pace.trailing.neededAfter(group)).toBe(0);
  await run(10);
  expect(pace.trailing.neededAfter(group)).toBe(Infinity);
  expect(await run(10)).toBe(100);
});

test.each(['another term has begun', 'the log has moved past it'])('no peer is awaited once %s', async (cause) => {
  const { group, run } = await afterTransfer();
  if (cause === 'another term has begun') group.raw.term++;
  else group.log.bytesAfter = () => undefined;
  expect(await run(10)).toBe(100);
});
