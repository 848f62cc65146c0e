import { expect, test } from 'vitest';
import { listStore } from '../test/list-store.js';
import { assembleStorage, FileCatalog, FileSnapshotStore, type StorageParts, storeLogEngine } from './index.js';
import { MemoryFiles } from './memory.js';

async function partsWithFailingLog(): Promise<StorageParts> {
  const files = new MemoryFiles();
  return {
    durability: 'power',
    log: () => storeLogEngine({ ...listStore([]), close: () => Promise.reject(new Error('stuck')) }),
    catalog: await FileCatalog.open({ files, folder: 'catalog' }),
    snapshots: await FileSnapshotStore.open({ files, folder: 'snapshots' }),
  };
}

test('a storage closes its other parts and releases once, although its log fails to close', async () => {
  let releases = 0;
  const storage = assembleStorage({
    ...(await partsWithFailingLog()),
    release: () => {
      releases++;
    },
  });
  await storage.log(0);
  await expect(storage.close()).rejects.toThrow('stuck');
  await expect(storage.close()).rejects.toThrow('stuck');
  await expect(storage.catalog.save(new Map())).rejects.toMatchObject({ code: 'StorageFailed' });
  expect(releases).toBe(1);
});

test('a part that was not awaited is refused at once', async () => {
  const parts = await partsWithFailingLog();
  expect(() => assembleStorage({ ...parts, catalog: Promise.resolve(parts.catalog) as never })).toThrow(
    'catalog.close',
  );
});
