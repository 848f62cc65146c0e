import { expect, test } from 'vitest';
import { manualRuntime } from '../../../../1-basics/runtime/test/real-io.js';
import { StorageQuota } from '../quota/storage-quota.js';
import { KvStore } from '../store/kv-store.js';
import { HistoryErasure } from './history-erasure.js';

test('a round notes the time in the history although instances cannot be stored anew, and the next tries again', async () => {
  const store = new KvStore();
  store.put('a', new Uint8Array(1), 0);
  store.commit();
  const counts = { entries: 0, attempts: 0 };
  const node = {
    submit: (_group: number, _entry: unknown, sink: { applied(): void }) => (counts.entries++, sink.applied()),
  };
  const calls = { dropOverwritten: () => Promise.reject(new Error(`attempt ${++counts.attempts}`)) };
  const groups = { calls, quota: new StorageQuota(), machine: () => ({ store }) };
  const runtime = manualRuntime();
  const erasure = new HistoryErasure({ node, groups, runtime } as never, undefined, new AbortController().signal);
  const { signal } = new AbortController();
  await erasure.expire(1, signal);
  expect(counts).toEqual({ entries: 2, attempts: 1 });
  await erasure.expire(1, signal);
  expect(counts.attempts).toBe(2);
});
