import { MemoryStorage, type Snapshot } from '@flotilla/raft-core';

/** Memory storage that always offers the latest snapshot of the node, regardless of compaction. */
export class HistoryStorage extends MemoryStorage {
  /** One snapshot per applied entry, after the initial one. Never empty while the node runs. */
  readonly history: Snapshot[] = [];

  override snapshot(): Snapshot | 'unavailable' {
    return this.history.at(-1) ?? 'unavailable';
  }
}
