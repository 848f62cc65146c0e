import { FileSnapshotStore } from '@flotilla/storage';
import { MemoryFiles } from '@flotilla/storage/memory';
import { expect, test } from 'vitest';
import type { StateMachine } from '../state-machine.js';
import { restoreMachine } from './restore-machine.js';

const SIZE = 700_000;
const mark = {
  index: 5,
  term: 1,
  confState: { voters: [1], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false },
};

/** A stored snapshot of several pieces, and a machine that restores itself as the test says. */
async function prepared(restore: StateMachine['restore']) {
  const files = new MemoryFiles();
  const store = await FileSnapshotStore.open({ files, folder: 'snapshots', runtime: { now: () => 0 } });
  const writer = await store.create(1, mark);
  await writer.write(new Uint8Array(SIZE).fill(7));
  const snapshot = await writer.commit();
  const machine: StateMachine = {
    apply: () => [],
    snapshot: () => ({ read: async function* () {}, release: () => undefined }),
    restore,
  };
  return { files, restored: () => restoreMachine(machine, store.read(snapshot)) };
}

const readOne: StateMachine['restore'] = async (chunks) => {
  await chunks[Symbol.asyncIterator]().next();
};

test.each<[string, StateMachine['restore']]>([
  ['reads one piece, and does not end the iteration', readOne],
  [
    'leaves its loop early',
    async (chunks) => {
      for await (const chunk of chunks) if (chunk.length > 0) break;
    },
  ],
])('a state machine that %s leaves no file open', async (_, restore) => {
  const { files, restored } = await prepared(restore);
  await restored();
  expect(files.openHandles).toEqual([]);
});

test('a state machine that reads nothing is refused, and leaves no file open', async () => {
  const { files, restored } = await prepared(async () => undefined);
  await expect(restored()).rejects.toThrow('read none of them');
  expect(files.openHandles).toEqual([]);
});

test('a state machine that fails leaves no file open', async () => {
  const { files, restored } = await prepared(async (chunks) => {
    await readOne(chunks);
    throw new Error('not mine');
  });
  await expect(restored()).rejects.toThrow('not mine');
  expect(files.openHandles).toEqual([]);
});

test('damage is detected even in the part that the state machine does not read', async () => {
  const { files, restored } = await prepared(readOne);
  files.tamper('snapshots/1-5-1.snapshot', SIZE, Uint8Array.of(8));
  await expect(restored()).rejects.toMatchObject({ code: 'StorageCorrupt' });
  expect(files.openHandles).toEqual([]);
});
