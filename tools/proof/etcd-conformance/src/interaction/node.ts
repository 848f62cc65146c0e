import {
  type ConfState,
  decodeConfChange,
  decodeConfChangeV2,
  type Entry,
  EntryType,
  type HardState,
  MemoryStorage,
  type Message,
  type RawNode,
  type Snapshot,
} from '@flotilla/raft-core';
import { asConfChangeV2, EMPTY_CONFIGURATION } from '@flotilla/raft-core/internal';

/** Memory storage that always offers the latest snapshot of the node, regardless of compaction. */
export class HistoryStorage extends MemoryStorage {
  /** One snapshot per applied entry, after the initial one. Never empty while the node runs. */
  readonly history: Snapshot[] = [];

  override snapshot(): Snapshot | 'unavailable' {
    return this.history.at(-1) ?? 'unavailable';
  }
}

/** An error that etcd/raft's storage returns. */
export class StorageError extends Error {
  override readonly name = 'StorageError';
}

/** One member of the tested group. */
export class InteractionNode {
  readonly id: number;
  readonly rawNode: RawNode;
  readonly storage: HistoryStorage;
  readonly usesAsyncStorageWrites: boolean;
  /** Messages waiting for the append thread. */
  readonly appendWork: Message[] = [];
  /** Messages waiting for the apply thread. */
  readonly applyWork: Message[] = [];

  constructor(id: number, rawNode: RawNode, storage: HistoryStorage, usesAsyncStorageWrites: boolean) {
    this.id = id;
    this.rawNode = rawNode;
    this.storage = storage;
    this.usesAsyncStorageWrites = usesAsyncStorageWrites;
  }

  /** Saves the data of an append. Throws StorageError. */
  save(hardState: HardState | undefined, entries: readonly Entry[], snapshot: Snapshot | undefined): void {
    if (hardState !== undefined) this.storage.setHardState(hardState);
    if (snapshot !== undefined) {
      if (entries.length > 0) throw new StorageError("can't apply snapshot and entries at the same time");
      if (!this.storage.applySnapshot(snapshot)) {
        throw new StorageError('requested index is older than the existing snapshot');
      }
      return;
    }
    this.storage.append(entries);
  }

  /** Applies committed entries. The state machine concatenates all payloads, and each entry creates a snapshot. */
  apply(entries: readonly Entry[]): void {
    const { history } = this.storage;
    for (const entry of entries) {
      const last = history.at(-1);
      const { payload, confState } = this.#effectOf(entry);
      history.push({
        index: entry.index,
        term: entry.term,
        confState: confState ?? last?.confState ?? EMPTY_CONFIGURATION,
        data: Uint8Array.of(...(last?.data ?? []), ...payload),
      });
    }
  }

  #effectOf(entry: Entry): { readonly payload: Uint8Array; readonly confState?: ConfState } {
    if (entry.type === EntryType.Normal) return { payload: entry.data };
    const change = entry.type === EntryType.ConfChange ? decodeConfChange(entry.data) : decodeConfChangeV2(entry.data);
    if (change.kind === 'malformed') throw new StorageError(`conf change at ${entry.index}: ${change.reason}`);
    return { payload: change.context, confState: this.rawNode.applyConfChange(asConfChangeV2(change)) };
  }
}
