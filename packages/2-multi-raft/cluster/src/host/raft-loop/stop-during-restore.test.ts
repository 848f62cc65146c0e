import { FlotillaError } from '@flotilla/errors';
import { createMessage, MessageType } from '@flotilla/raft-core';
import { delay } from '@flotilla/runtime';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { openStorage } from '@flotilla/storage';
import { MemoryFiles } from '@flotilla/storage/memory';
import type { IncomingStream } from '@flotilla/transport';
import { encodeSnapshotStreamHeader } from '@flotilla/wire/internal';
import { describe, expect, test, vi } from 'vitest';
import { HostedGroups } from '../group-set/hosted-groups.js';
import type { PeerEvents } from '../peers/peer-network.js';
import { chunkHeader } from '../snapshot/chunk-framing.js';
import { onlyVoters } from '../snapshot/staged-snapshot.js';
import type { PinnedSnapshot, StateMachine } from '../state-machine.js';
import { RaftLoop } from './raft-loop.js';

const MARK = { index: 5, term: 1, confState: onlyVoters([1, 2]) };
const CONTENT = Uint8Array.of(1, 2, 3);
const STATE: PinnedSnapshot = {
  async *read() {
    yield CONTENT;
  },
  release: () => undefined,
};
const SHUTDOWN = { code: 'Shutdown' };
const spec = (group: number) => ({ group, incarnation: 0, founders: undefined });

/** A loop over files in memory, with a snapshot of each of `stored`. Its state machines restore as given. */
async function nodeWith(restore: StateMachine['restore'], stored: readonly number[] = []) {
  const world = new VirtualWorld();
  const runtime = world.createRuntime();
  const storage = await world.settle(openStorage({ files: new MemoryFiles(), runtime }));
  const log = await world.settle(storage.log(0));
  const { snapshots } = storage;
  const store = async (group: number) => {
    const writer = await snapshots.create(group, MARK);
    await writer.write(CONTENT);
    return writer.commit();
  };
  for (const group of stored) await world.settle(store(group));
  const restores = vi.fn(restore);
  const event = vi.fn();
  const groups = new HostedGroups({
    nodeId: 1,
    runtime,
    stateMachine: () => ({ apply: () => [], snapshot: () => STATE, restore: restores }),
    observers: [{ groupAdded: event, groupStopped: event, appliedTo: event }],
  });
  const network: { events?: PeerEvents } = {};
  const peers = {
    attach: (events: PeerEvents) => void (network.events = events),
    send: () => false,
    openSnapshotStream: () => Promise.reject(new Error('no peers')),
    flowOf: () => undefined,
    breakAll: () => undefined,
  };
  const loop = new RaftLoop({ groups, log, snapshots, peers, runtime });

  /** Stops the loop, and checks that it takes no time and that nothing follows. */
  async function expectCleanStop(pending?: Promise<unknown>) {
    const writes = [vi.spyOn(log, 'append'), vi.spyOn(snapshots, 'create'), vi.spyOn(snapshots, 'prune')];
    const before = { now: world.now(), groups: groups.groupIds(), restores: restores.mock.calls.length };
    event.mockClear();
    await world.settle(Promise.all([pending && expect(pending).rejects.toMatchObject(SHUTDOWN), loop.stop()]));
    await world.advance(0);
    expect(world.pending).toBe(0);
    expect({ now: world.now(), groups: groups.groupIds(), restores: restores.mock.calls.length }).toEqual(before);
    for (const spy of [event, ...writes]) expect(spy).not.toHaveBeenCalled();
  }
  const untilRestoring = async () => {
    await world.runUntil(() => restores.mock.calls.length > 0);
    await world.advance(10);
  };
  return { world, runtime, log, loop, network, store, untilRestoring, expectCleanStop };
}

describe.each<[string, StateMachine['restore']]>([
  [
    'waits to retry a failed read',
    () => Promise.reject(new FlotillaError('StorageFailed', { message: 'bad read', details: { operation: 'read' } })),
  ],
  ['hangs', () => new Promise(() => undefined)],
])('while a restore %s, stop', (_, restore) => {
  test('ends the start at once', async () => {
    // Group 3 is not listed, so a start that went on would delete its snapshot.
    const node = await nodeWith(restore, [1, 2, 3]);
    const starting = node.loop.start([spec(1), spec(2)]);
    await node.untilRestoring();
    await node.expectCleanStop(starting);
  });

  test('ends the opening of a group from its first snapshot at once', async () => {
    const node = await nodeWith(restore);
    await node.world.settle(node.loop.start([]));
    const stored = await node.world.settle(node.loop.firstSnapshots.write(1, { mark: MARK, state: STATE }));
    const opening = node.loop.firstSnapshots.open(spec(1), stored);
    await node.untilRestoring();
    await node.expectCleanStop(opening);
  });

  test("ends the installation of a leader's snapshot at once", async () => {
    const node = await nodeWith(restore);
    await node.world.settle(node.loop.start([spec(1)]));
    const { size, checksum } = await node.world.settle(node.store(9));
    const snapshot = { ...MARK, data: new Uint8Array(0) };
    const message = createMessage({ type: MessageType.Snap, from: 2, to: 1, term: 1, snapshot });
    const stream: IncomingStream = {
      header: encodeSnapshotStreamHeader({ ...spec(1), clusterEpoch: 0, message, size, checksum, offset: 0 }),
      async *[Symbol.asyncIterator]() {
        yield* [chunkHeader(CONTENT), CONTENT];
      },
      answer: () => undefined,
      abort: () => undefined,
    };
    node.network.events?.snapshotStream(2, stream);
    await node.untilRestoring();
    await node.expectCleanStop();
  });
});

test('stop ends the start at once while the log is being read', async () => {
  const node = await nodeWith(async () => undefined, [1]);
  vi.spyOn(node.log, 'recover').mockReturnValue(new Promise(() => undefined));
  await node.expectCleanStop(node.loop.start([spec(1)]));
});

test('a first snapshot that is queued at the stop is not written', async () => {
  const node = await nodeWith(async () => undefined);
  await node.world.settle(node.loop.start([]));
  await node.expectCleanStop(node.loop.firstSnapshots.write(1, { mark: MARK, state: STATE }));
});

test('a state machine gets no more of its snapshot after the stop', async () => {
  const chunks: Uint8Array[] = [];
  const node = await nodeWith(
    async (content) => {
      await delay(node.runtime, 100);
      for await (const chunk of content) chunks.push(chunk);
    },
    [1],
  );
  const starting = expect(node.loop.start([spec(1)])).rejects.toMatchObject(SHUTDOWN);
  await node.untilRestoring();
  await node.world.settle(Promise.all([starting, node.loop.stop()]));
  await node.world.advance(1_000);
  expect(chunks).toEqual([]);
});

test('a start after the stop rejects with Shutdown', async () => {
  const { world, loop } = await nodeWith(async () => undefined);
  await world.settle(loop.stop());
  await expect(loop.start([])).rejects.toMatchObject(SHUTDOWN);
});
