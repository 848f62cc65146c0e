// The requests between servers that erase deleted data. They need `FeatureLevel.erasure`.
import { list, struct, utf8, varint } from '@flotilla/bytes/internal';
import { type ErasureTarget, type MissedReplica, RequestId, type RequestKind } from '@flotilla/cluster/internal';
import type { RoutedGroup } from '../backup/moment-requests.js';

/** For the leader of a group. The answer is the index from which its state has no deleted data. */
export const ERASE_HISTORY: RequestKind<RoutedGroup, number> = {
  id: RequestId.EraseHistory,
  name: 'erase the history of a group',
  question: struct({ group: varint, splits: varint }),
  answer: varint,
};

export const ERASE_FILES: RequestKind<readonly ErasureTarget[], readonly MissedReplica[]> = {
  id: RequestId.EraseFiles,
  name: 'erase old entries and snapshots',
  question: list(struct({ group: varint, index: varint })),
  answer: list(struct({ group: varint, reason: utf8() })),
};
