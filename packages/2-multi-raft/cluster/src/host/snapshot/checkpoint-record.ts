import { type Codec, struct, utf8, varint, versioned } from '@flotilla/bytes/internal';
import type { SnapshotMark } from '@flotilla/storage';
import { readConfState, writeConfState } from '@flotilla/wire/internal';

/** What a machine on disk stores with its state. A `SessionStateMachine` puts its sessions in front of it. */
export interface CheckpointRecord {
  /** Names the node and its data folder. */
  readonly owner: string;
  readonly group: number;
  /** The last entry that the state contains, and the members at that entry. */
  readonly mark: SnapshotMark;
}

/** The `owner` of the records that a node writes. */
export function ownerName(nodeId: number, folderId: string = ''): string {
  return `node ${nodeId} (${folderId})`;
}

export const CHECKPOINT_RECORD: Codec<CheckpointRecord> = versioned(
  1,
  struct({
    owner: utf8(256),
    group: varint,
    mark: struct({ index: varint, term: varint, confState: { read: readConfState, write: writeConfState } }),
  }),
);
