import { describe, expect, test } from 'vitest';
import { onMemoryFiles } from '../../test/abandonable-files.js';
import { snapshotStoreCrashConformance } from '../conformance/snapshot-store-crash-suite.js';
import { snapshotStoreConformance } from '../conformance/snapshot-store-suite.js';
import { MemoryFiles } from '../memory/memory-files.js';
import { FileSnapshotStore } from './file-snapshot-store.js';

const confState = { voters: [1], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };

describe('FileSnapshotStore', () => {
  const runner = { describe, test };
  snapshotStoreConformance(runner, {
    create: async () =>
      onMemoryFiles((files, runtime: { now(): number }) =>
        FileSnapshotStore.open({ files, folder: 'snapshots', runtime }),
      ),
  });
  snapshotStoreCrashConformance(runner, {
    open: (files, runtime) => FileSnapshotStore.open({ files, folder: 'snapshots', runtime }),
  });
});

test('closing the store closes the file of a read in progress, and fails that read', async () => {
  const files = new MemoryFiles();
  const store = await FileSnapshotStore.open({ files, folder: 'snapshots' });
  const writer = await store.create(1, { index: 1, term: 1, confState });
  await writer.write(new Uint8Array(1_000_000));
  const reader = store.read(await writer.commit());
  await reader.next();
  await store.close();
  expect(files.openHandles).toEqual([]);
  await expect(reader.next()).rejects.toMatchObject({ code: 'StorageFailed' });
});

test('a failed sync in the background fails the commit, although the next sync succeeds', async () => {
  const files = new MemoryFiles();
  const store = await FileSnapshotStore.open({ files, folder: 'snapshots' });
  const writer = await store.create(1, { index: 1, term: 1, confState });
  files.onCall = ({ operation }) => (operation === 'sync' ? { kind: 'fail' } : undefined);
  await writer.write(new Uint8Array(3 * 2 ** 20));
  files.onCall = undefined;
  await expect(writer.commit()).rejects.toMatchObject({ code: 'StorageFailed' });
  expect(files.openHandles).toEqual([]);
});

test.each([
  ['preamble', 9],
  ['header', 26],
  ['completion marker', 512 + 4],
])('damage to the %s of a snapshot fails only its reads, until it is replaced', async (_, at) => {
  const files = new MemoryFiles();
  const mark = { index: 7, term: 2, confState };
  const write = async (store: FileSnapshotStore, group: number) => {
    const writer = await store.create(group, mark);
    await writer.write(Uint8Array.of(group));
    return writer.commit();
  };
  const running = await FileSnapshotStore.open({ files, folder: 'snapshots' });
  const [first, second] = [await write(running, 1), await write(running, 2)];
  for (const offset of at < 512 ? [at] : [at, at + 512])
    files.tamper('snapshots/1-7-2.snapshot', offset, Uint8Array.of(99));
  await expect(running.read(first).next()).rejects.toMatchObject({ code: 'StorageCorrupt' });

  const store = await FileSnapshotStore.open({ files, folder: 'snapshots' });
  const listed = await store.list();
  expect(listed).toMatchObject([{ group: 1, index: 7, term: 2 }, second]);
  await expect(store.read(listed[0]!).next()).rejects.toMatchObject({ code: 'StorageCorrupt' });
  await expect(store.read(await store.reload(listed[0]!)).next()).rejects.toMatchObject({ code: 'StorageCorrupt' });
  expect((await store.read(await write(store, 1)).next()).value).toEqual(Uint8Array.of(1));
  // What was listed for the damaged file has the size 0, and must not read as an empty snapshot.
  await expect(store.read(listed[0]!).next()).rejects.toMatchObject({ code: 'StorageCorrupt' });
});
