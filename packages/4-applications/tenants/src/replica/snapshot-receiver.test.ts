import { KvStateMachine } from '@flotilla/kv';
import { expect, test, vi } from 'vitest';
import { memoryDisk } from '../../test/memory-disk.js';
import { ReceivedFile } from '../files/received-file.js';
import { PAGE_BYTES } from '../format/page-sums.js';
import { pinSnapshot } from './snapshot-source.js';
import { TenantMachine } from './tenant-machine.js';

/** A replica with tenants of one page, which is filled with the tenant's version. No checkpoint has synced them. */
async function replicaWith(versions: Record<string, number>) {
  const [disk, keys, resolved] = [memoryDisk(), new KvStateMachine(), () => Promise.resolve()];
  const host = { disk, markFolder: resolved, pause: resolved, released() {}, changing() {} };
  const machine = new TenantMachine(keys, host);
  await machine.open({ group: 1, folder: 'group' });
  const replica = machine.replica!;
  for (const [key, version] of Object.entries(versions)) {
    using file = new ReceivedFile(disk, replica.files.pathsOf(key));
    file.add({ page: 1, bytes: new Uint8Array(PAGE_BYTES).fill(version) });
    replica.directory.set(key, { version, pages: 1, sum: file.end(1), migrations: 0, schema: 0, changedAtMs: 0 });
    replica.files.rewritten(key);
  }
  const snapshotSince = (base: number) => pinSnapshot(keys, replica.files, replica, base);
  return { disk, machine, snapshotSince };
}

test('a file that a snapshot leaves out is trusted only if it has the version of its record', async () => {
  const [sender, receiver] = [await replicaWith({ same: 1, stale: 3 }), await replicaWith({ same: 1, stale: 2 })];
  await receiver.machine.restore(sender.snapshotSince(1_000).read());
  expect(receiver.machine.replica!.files.doubted).toEqual(['stale']);
});

test('the checkpoint after a partial snapshot syncs the kept files that have changed since the last one', async () => {
  const [sender, receiver] = [await replicaWith({ kept: 1 }), await replicaWith({ kept: 1 })];
  await receiver.machine.restore(sender.snapshotSince(1_000).read());
  const sync = vi.spyOn(receiver.disk, 'sync');
  await receiver.machine.checkpoint(new Uint8Array(0));
  expect(sync.mock.calls[0]![0]).toContain(receiver.machine.replica!.files.pathsOf('kept').file);
});

test('a snapshot has the large changes of its start, although a checkpoint removes their files while it is read', async () => {
  const [sender, receiver] = [await replicaWith({ a: 1 }), await replicaWith({})];
  const { large } = sender.machine.replica!;
  large.stage('a', 2, 0, Uint8Array.of(1, 2, 3));
  const snapshot = sender.snapshotSince(0);
  large.end('a');
  await sender.machine.checkpoint(new Uint8Array(0));
  expect(sender.disk.list(large.folder)).toEqual([]);
  await receiver.machine.restore(snapshot.read());
  const received = receiver.machine.replica!.large;
  received.commit('a', 2, 1, 0);
  expect(received.takeChunk('a')!.changes).toEqual(Uint8Array.of(1, 2, 3));
});
