import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { CatchUpPace, type PacedGroup, type TransferProgress } from './catch-up-pace.js';

const MIB = 1_048_576;
const PEER = 2;

/** A node whose logs may hold `nodeMib`. Each of its groups is offered 10 entries of 1 MiB a second. */
function nodeWith(nodeMib: number, nodeEntriesMax = Infinity) {
  const world = new VirtualWorld({ seed: 1 });
  const transfers = new Map<PacedGroup, TransferProgress>();
  const interrupted = new Set<PacedGroup>();
  const seen = { isLogDropped: false, slowed: 0, longestPauseMs: 0 };
  const pace = new CatchUpPace<PacedGroup>(
    world.createRuntime(),
    { nodeBytesMax: nodeMib * MIB, nodeEntriesMax },
    {
      neededAfter: (group) => transfers.get(group)?.index ?? Infinity,
      progressOf: (group) => (interrupted.has(group) ? [] : [transfers.get(group) ?? []].flat()),
    },
    () => seen.slowed++,
  );
  const leaders: ReturnType<typeof leaderWith>[] = [];
  const addLeader = (learners: number[] = []) => leaders[leaders.push(leaderWith(learners)) - 1]!;
  const send = (group: PacedGroup, mib: number): void =>
    void transfers.set(group, { index: group.appliedIndex, totalBytes: mib * MIB, sentBytes: 0 });
  /** Resolves to the number of entries that were accepted. The rates are in MiB. */
  const run = async (seconds: number, { sentPerSecond = 0, storedPerSecond = 0 } = {}): Promise<number> => {
    let accepted = 0;
    for (let step = 0; step < 10 * seconds; step++) {
      for (const { group, state } of leaders) {
        if (!state.isThrottled) {
          group.log.bytes = ++group.appliedIndex * MIB;
          accepted++;
          pace.applied(group);
        }
        state.pausedMs = state.isThrottled ? state.pausedMs + 100 : 0;
        seen.longestPauseMs = Math.max(seen.longestPauseMs, state.pausedMs);
        seen.isLogDropped ||= pace.mustDropLog(group);
        state.stored = Math.min(group.appliedIndex, state.stored + storedPerSecond / 10);
      }
      for (const [group, transfer] of transfers) {
        transfer.sentBytes += (sentPerSecond * MIB) / 10;
        if (transfer.sentBytes >= transfer.totalBytes) transfers.delete(group);
      }
      await world.advance(100);
    }
    return accepted;
  };
  return { pace, addLeader, send, interrupted, seen, run };
}

function leaderWith(learners: number[]) {
  const state = { isThrottled: false, pausedMs: 0, isPeerActive: true, stored: 0 };
  const group = {
    state: 'running' as const,
    isLeader: true,
    appliedIndex: 0,
    isRecentlyActive: () => state.isPeerActive,
    raw: { term: 1, match: () => Math.floor(state.stored) },
    log: {
      bytes: 0,
      length: Infinity,
      bytesAfter: (index: number): number | undefined => group.log.bytes - index * MIB,
    },
    confState: { learners },
    requests: { throttleProposals: (is: boolean) => void Object.assign(state, { isThrottled: is, pausedMs: 0 }) },
  };
  return { state, group };
}

function underLoad(learners: number[] = [], nodeMib = 1_024, nodeEntriesMax = Infinity) {
  const node = nodeWith(nodeMib, nodeEntriesMax);
  return { ...node, ...node.addLeader(learners) };
}

/** The peer has got a snapshot, and lacks 50 entries. */
async function afterTransfer(learners: number[] = []) {
  const load = underLoad(learners);
  await load.run(5);
  load.pace.delivered(load.group, PEER, 0);
  const runUntilReleased = async (storedPerSecond: number): Promise<number> => {
    let seconds = 0;
    for (; seconds < 600 && load.pace.neededAfter(load.group) < Infinity; seconds++)
      await load.run(1, { storedPerSecond });
    return seconds;
  };
  return { ...load, runUntilReleased };
}

test.for([
  { nodeMib: 1_024, snapshotMib: 10_240, sentPerSecond: 10 },
  { nodeMib: 128, snapshotMib: 300, sentPerSecond: 5 },
])(
  'a transfer spreads a quarter of the budget over its whole length: %o',
  async ({ nodeMib, snapshotMib, sentPerSecond }) => {
    const { group, send, seen, run } = underLoad([], nodeMib);
    send(group, snapshotMib);
    const half = snapshotMib / sentPerSecond / 2;
    const [first, second] = [await run(half, { sentPerSecond }), await run(half - 1, { sentPerSecond })];
    expect(first + second).toBeLessThanOrEqual(nodeMib / 4 + 1);
    expect(second).toBeGreaterThan(nodeMib / 16);
    expect(seen).toMatchObject({ isLogDropped: false, slowed: 1 });
    await run(2, { sentPerSecond });
    expect(await run(10)).toBe(100);
  },
);

test('a transfer whose log fits slows no command', async () => {
  const { group, send, seen, run } = underLoad();
  send(group, 1_000);
  expect(await run(20, { sentPerSecond: 50 })).toBe(200);
  expect(seen.slowed).toBe(0);
});

test('no pause lasts over 5 s, however slow the transfer is', async () => {
  const { group, send, seen, run } = underLoad([], 128);
  send(group, 1_000);
  await run(60, { sentPerSecond: 0.1 });
  expect(seen.longestPauseMs).toBeGreaterThan(4_000);
  expect(seen.longestPauseMs).toBeLessThanOrEqual(5_000);
});

test('an interrupted transfer loses its log once that has half of the planned size', async () => {
  const { group, send, interrupted, seen, run } = underLoad([], 128);
  send(group, 100);
  interrupted.add(group);
  expect(await run(1.6)).toBe(16);
  expect(seen.isLogDropped).toBe(false);
  await run(0.1);
  expect(seen.isLogDropped).toBe(true);
});

test('transfers that begin one after another share the budget', async () => {
  const { addLeader, send, seen, run } = nodeWith(256);
  for (let count = 0; count < 8; count++) {
    send(addLeader().group, 100);
    await run(20, { sentPerSecond: 1 });
  }
  expect(seen.isLogDropped).toBe(false);
});

test('many peers that catch up at once share the budget', async () => {
  const { pace, addLeader, seen, run } = nodeWith(512);
  for (let count = 0; count < 32; count++) pace.delivered(addLeader().group, PEER, 0);
  await run(60, { storedPerSecond: 1 });
  expect(seen.isLogDropped).toBe(false);
});

test('a transfer also stays within the limit on entries', async () => {
  const { group, send, run } = underLoad([], 1_024, 100);
  send(group, 100);
  expect(await run(99, { sentPerSecond: 1 })).toBeLessThanOrEqual(26);
});

test('commands go on while a transfer is stuck, and its log is dropped at half of the budget', async () => {
  const { group, send, seen, run } = underLoad([], 128);
  send(group, 100);
  expect(await run(60)).toBeGreaterThan(25);
  expect(seen.isLogDropped).toBe(false);
  await run(90);
  expect(seen.isLogDropped).toBe(true);
});

test('a peer that stores less than the rate for stuck peers catches up too', async () => {
  const { runUntilReleased } = await afterTransfer();
  expect(await runUntilReleased(0.4)).toBeLessThan(600);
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
  expect(pace.neededAfter(group)).toBe(0);
  await run(10);
  expect(pace.neededAfter(group)).toBe(Infinity);
  expect(await run(10)).toBe(100);
});

test.each(['another term has begun', 'the log has moved past it'])('no peer is awaited once %s', async (cause) => {
  const { group, run } = await afterTransfer();
  if (cause === 'another term has begun') group.raw.term++;
  else group.log.bytesAfter = () => undefined;
  expect(await run(10)).toBe(100);
});
