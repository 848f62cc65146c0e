// The requests between servers that erase deleted data.
import { flag, list, optional, struct, utf8, varint } from '@flotilla/bytes/internal';
import { type ErasureTarget, type MissedReplica, RequestId, type RequestKind } from '@flotilla/cluster/internal';
import type { RoutedGroup } from '../backup/moment-requests.js';

export interface ErasedHistory {
  /** From this index on, the group's state has nothing that was deleted before the request. */
  readonly index: number;
  /** Why the keys of some instances may still have deleted data. */
  readonly remains: string | undefined;
}

/** For the leader of a group. */
export const ERASE_HISTORY: RequestKind<RoutedGroup, ErasedHistory> = {
  id: RequestId.EraseHistory,
  name: 'erase the history of a group',
  question: struct({ group: varint, splits: varint }),
  answer: struct<ErasedHistory>({ index: varint, remains: optional(utf8()) }),
};

export const ERASE_FILES: RequestKind<readonly ErasureTarget[], readonly MissedReplica[]> = {
  id: RequestId.EraseFiles,
  name: 'erase old entries and snapshots',
  question: list(struct({ group: varint, index: varint })),
  answer: list(struct({ group: varint, reason: utf8() })),
};

/** A leader is about to store so many bytes of its group anew. With 0, it is done. */
export interface QuotaClaim {
  readonly group: number;
  readonly bytes: number;
  /** Whether the leader may have written under its previous claim. */
  readonly hasWritten: boolean;
}

export interface ClaimAnswer {
  readonly fits: boolean;
  /** Whether other claims take space, which they will give back. */
  readonly hasRivals: boolean;
  /** Whether the replaced bytes must be freed at once. */
  readonly isTight: boolean;
}

export const CLAIM_QUOTA: RequestKind<QuotaClaim, ClaimAnswer> = {
  id: RequestId.EraseQuota,
  name: 'claim space to store states anew',
  question: struct({ group: varint, bytes: varint, hasWritten: flag }),
  answer: struct({ fits: flag, hasRivals: flag, isTight: flag }),
};
