import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import type { WriteBudget } from '../group/write-budget.js';
import { CatchUpPace, type PacedGroup, type TransferProgress } from './catch-up-pace.js';

const MIB = 1_048_576;
const PEER = 2;

/** The writes that arrive in a tenth of a second, whatever has become of the earlier ones. */
type Load = (step: number) => (readonly [writer: string, bytes: number])[];

const UPLOADS: Load = (step) => [[`user ${step % 100}`, MIB]];

/** A node whose logs may hold `nodeMib`. Each of its groups is offered `load`. */
function nodeWith(nodeMib: number, nodeEntriesMax = Infinity, load = UPLOADS) {
  const world = new VirtualWorld({ seed: 1 });
  const transfers = new Map<PacedGroup, TransferProgress>();
  const interrupted = new Set<PacedGroup>();
  const seen = { isLogDropped: false, slowed: 0, refusedTinyWrites: 0 };
  let steps = 0;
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
  /** Resolves to the number of writes of the load that were accepted. The rates are in MiB. */
  const run = async (seconds: number, { sentPerSecond = 0, storedPerSecond = 0 } = {}): Promise<number> => {
    let accepted = 0;
    for (let step = 0; step < 10 * seconds; step++, steps++) {
      for (const { group, state } of leaders) {
        const write = (writer: string, bytes: number): boolean => {
          if (group.requests.budget?.admit(writer, bytes) !== undefined) return false;
          state.ends[++group.appliedIndex] = group.log.bytes += bytes;
          pace.applied(group);
          return true;
        };
        for (const [writer, bytes] of load(steps)) {
          if (write(writer, bytes)) accepted++;
          else if (writer === 'quiet') seen.refusedTinyWrites++;
        }
        seen.isLogDropped ||= pace.mustDropLog(group);
        state.storedBytes = Math.min(group.log.bytes, state.storedBytes + (storedPerSecond * MIB) / 10);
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
  const state = { isPeerActive: true, storedBytes: 0, ends: [0] };
  const group = {
    id: 1,
    state: 'running' as const,
    isLeader: true,
    appliedIndex: 0,
    isRecentlyActive: () => state.isPeerActive,
    raw: { term: 1, match: () => state.ends.findLastIndex((end) => end <= state.storedBytes) },
    log: {
      bytes: 0,
      length: Infinity,
      bytesAfter: (index: number): number | undefined => group.log.bytes - state.ends[index]!,
    },
    confState: { learners },
    requests: { budget: undefined as WriteBudget | undefined },
  };
  return { state, group };
}

function underLoad(learners: number[] = [], nodeMib = 1_024, nodeEntriesMax = Infinity, load = UPLOADS) {
  const node = nodeWith(nodeMib, nodeEntriesMax, load);
  return { ...node, ...node.addLeader(learners) };
}

/** The peer has got a snapshot, and lacks the writes of 5 s. */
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
  'a transfer spreads three eighths of the budget over its whole length: %o',
  async ({ nodeMib, snapshotMib, sentPerSecond }) => {
    const { group, send, seen, run } = underLoad([], nodeMib);
    send(group, snapshotMib);
    const half = snapshotMib / sentPerSecond / 2;
    const [first, second] = [await run(half, { sentPerSecond }), await run(half - 1, { sentPerSecond })];
    expect(first + second).toBeLessThanOrEqual((3 * nodeMib) / 8 + 1);
    expect(second).toBeGreaterThan(nodeMib / 8);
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

const LOADS: [string, Load][] = [
  ['large writes', UPLOADS],
  ['many users who each upload a little', (step) => [0, 1, 2].map((at) => [`user ${(3 * step + at) % 100}`, 36_000])],
  ['one writer of small commands', () => Array.from({ length: 100 }, () => ['busy', 1_000])],
  ['ten writers of small commands', () => Array.from({ length: 100 }, (_, at) => [`busy ${at % 10}`, 1_000])],
];

test.for(LOADS)('a slow copy ends under %s, and no tiny write is refused', async ([, heavy]) => {
  const load: Load = (step) => (step % 5 === 0 ? [...heavy(step), ['quiet', 200]] : heavy(step));
  const { pace, group, state, send, seen, run } = underLoad([PEER], 64, Infinity, load);
  send(group, 80);
  expect(await run(159.9, { sentPerSecond: 0.5 })).toBeGreaterThan(330);
  pace.delivered(group, PEER, 0);
  let leastLagBytes = Infinity;
  for (let step = 0; step < 3_000 && pace.neededAfter(group) < Infinity; step++) {
    await run(0.1, { sentPerSecond: 0.5, storedPerSecond: 0.5 });
    leastLagBytes = Math.min(leastLagBytes, group.log.bytes - state.storedBytes);
  }
  expect(pace.neededAfter(group)).toBe(Infinity);
  // A learner is promoted if it is less than a tick of 50 ms behind.
  expect(leastLagBytes).toBeLessThan(0.05 * 0.5 * MIB);
  expect(seen).toEqual({ isLogDropped: false, slowed: 1, refusedTinyWrites: 0 });
});

test('a write that would push the log over its limit is refused, although bytes are spare', async () => {
  const { group, send, run } = underLoad([], 128);
  send(group, 100);
  await run(0.1, { sentPerSecond: 1 });
  expect(group.requests.budget?.refusal('backfill', 60 * MIB)).toMatchObject({
    code: 'Overloaded',
    outcome: 'definite',
  });
  expect(group.requests.budget?.refusal('backfill', 20 * MIB)).toBeUndefined();
});

test('a refused write is admitted once the transfer has ended, although nothing was applied meanwhile', async () => {
  const { group, send, run } = underLoad([], 128, Infinity, (step) => (step < 20 ? UPLOADS(step) : []));
  send(group, 100);
  await run(2);
  const { budget } = group.requests;
  expect(budget?.refusal('user', MIB)).toBeDefined();
  await run(0.2, { sentPerSecond: 1_000 });
  expect([budget?.refusal('user', MIB), group.requests.budget]).toEqual([undefined, undefined]);
});

test('an interrupted transfer loses its log once that has an eighth of the budget', async () => {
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
  expect(await run(99, { sentPerSecond: 1 })).toBeLessThanOrEqual(38);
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

test.for([[[]], [[PEER]]])('a fast peer slows no command, with the learners %j', async ([learners]) => {
  const { run } = await afterTransfer(learners);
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
