// The requests between servers that erase deleted data. They need `FeatureLevel.erasure`.
import { flag, list, struct, utf8, varint } from '@flotilla/bytes/internal';
import { type ErasureTarget, type MissedReplica, RequestId, type RequestKind } from '@flotilla/cluster/internal';
import type { RoutedGroup } from '../backup/moment-requests.js';

export interface ErasedHistory {
  /** From this index on, the group's state has nothing that was deleted before the request. */
  readonly index: number;
  /** The group has instances, but its leader runs no machines. So their parts may still have deleted data. */
  readonly lacksMachines: boolean;
}

/** For the leader of a group. */
export const ERASE_HISTORY: RequestKind<RoutedGroup, ErasedHistory> = {
  id: RequestId.EraseHistory,
  name: 'erase the history of a group',
  question: struct({ group: varint, splits: varint }),
  answer: struct({ index: varint, lacksMachines: flag }),
};

export const ERASE_FILES: RequestKind<readonly ErasureTarget[], readonly MissedReplica[]> = {
  id: RequestId.EraseFiles,
  name: 'erase old entries and snapshots',
  question: list(struct({ group: varint, index: varint })),
  answer: list(struct({ group: varint, reason: utf8() })),
};
