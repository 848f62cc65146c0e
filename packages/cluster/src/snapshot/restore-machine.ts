import type { SnapshotStore, StoredSnapshot } from '@flotilla/storage';
import type { StateMachine } from '../state-machine.js';

/**
 * Restores a state machine from a stored snapshot. A machine may stop reading before the end, or fail: the snapshot is
 * read to its end all the same, where its checksum is verified, and its file is closed in every case.
 *
 * @throws StorageCorrupt, or what the machine throws
 */
export async function restoreMachine(
  machine: StateMachine,
  store: SnapshotStore,
  snapshot: StoredSnapshot,
): Promise<void> {
  const reader = store.read(snapshot)[Symbol.asyncIterator]();
  const source: AsyncIterableIterator<Uint8Array> = {
    next: () => reader.next(),
    [Symbol.asyncIterator]: () => source,
  };
  try {
    await machine.restore(source);
    for (let next = await reader.next(); next.done !== true;) next = await reader.next();
  } finally {
    await reader.return?.();
  }
}
