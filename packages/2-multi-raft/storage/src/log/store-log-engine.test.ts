import { describe, expect, test } from 'vitest';
import { listStore } from '../../test/list-store.js';
import { logEngineConformance } from '../conformance.js';
import { entriesOf } from '../conformance/log-workload.js';
import { type GroupWrite, storeLogEngine } from '../index.js';
import { full } from '../storage-errors.js';

logEngineConformance(
  { describe, test },
  {
    create: async () => {
      let disk: GroupWrite[] = [];
      return { open: async () => storeLogEngine(listStore(disk)), abandon: () => void (disk = [...disk]) };
    },
    supports: { lock: false },
  },
);

/** An engine whose second write fails, while a third append waits. */
async function afterFailedWrite(error: Error) {
  const append = (index: number): Promise<string> =>
    engine.append([{ group: 1, entries: entriesOf(index, 1, 1, 10) }]).then(
      () => 'ok',
      ({ code }: { code: string }) => code,
    );
  let writes = 0;
  let third: Promise<string> | undefined;
  const write = (): void => {
    if (++writes !== 2) return;
    third = append(3);
    throw error;
  };
  const engine = storeLogEngine({ ...listStore([]), write });
  await engine.recover();
  return { append, outcomes: [await append(1), await append(2), await third] };
}

test('a full store rejects the appends that wait, and the log continues from what is durable', async () => {
  const { append, outcomes } = await afterFailedWrite(full('disk'));
  expect(outcomes).toEqual(['ok', 'StorageFull', 'StorageFull']);
  expect([await append(3), await append(2)]).toEqual(['InvalidArgument', 'ok']);
});

test('after any other error of the store, every append fails', async () => {
  const { append, outcomes } = await afterFailedWrite(new Error('I/O error'));
  expect([...outcomes, await append(2)]).toEqual(['ok', 'StorageFailed', 'StorageFailed', 'StorageFailed']);
});

test('appends that wait share one transaction', async () => {
  const engine = storeLogEngine(listStore([]));
  await engine.recover();
  await Promise.all([1, 2, 3].map((group) => engine.append([{ group, entries: entriesOf(1, 1, 1, 10) }])));
  expect(engine.stats()).toMatchObject({ appends: 3, syncs: 1, bytesWritten: 30 });
});

test.for([
  [2, 3],
  [1, 3],
  [2, 1],
])('a store that has only the entries %i and %i is corrupt', async (indexes) => {
  const entries = indexes.flatMap((index) => entriesOf(index, 1, 1, 0));
  const read = () => [{ group: 1, hardState: { term: 1, vote: 0, commit: 0 }, snapshotMark: undefined, entries }];
  await expect(storeLogEngine({ ...listStore([]), read }).recover()).rejects.toMatchObject({ code: 'StorageCorrupt' });
});
