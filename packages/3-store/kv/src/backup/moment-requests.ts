// The requests between servers that find and keep the moment of a backup.
import { flag, list, nothing, struct, varint } from '@flotilla/bytes/internal';
import { RequestId, type RequestKind } from '@flotilla/cluster/internal';
import type { GroupAtMoment, Moment } from '@flotilla/protocol/internal';

/** A group as the coordinator's routing table has it. */
export type RoutedGroup = Pick<GroupAtMoment, 'group' | 'splits'>;

/** Some of the groups of a moment. */
export type MomentPart = Pick<Moment, 'id' | 'groups'>;

export interface PauseRequest {
  readonly id: number;
  /** The pause ends by itself after this long, in ms. */
  readonly limitMs: number;
  readonly groups: readonly RoutedGroup[];
}

const ROUTED_GROUPS = list(struct({ group: varint, splits: varint }));
const GROUPS_AT_MOMENT = list(struct({ group: varint, revision: varint, splits: varint }));
const MOMENT_PART = struct({ id: varint, groups: GROUPS_AT_MOMENT });

export const CHECK_GROUPS: RequestKind<readonly RoutedGroup[], undefined> = {
  id: RequestId.BackupCheck,
  name: 'check groups for a backup',
  question: ROUTED_GROUPS,
  answer: nothing,
};

export const PAUSE_WRITES: RequestKind<PauseRequest, readonly GroupAtMoment[]> = {
  id: RequestId.BackupPause,
  name: 'pause writes for a backup',
  question: struct({ id: varint, limitMs: varint, groups: ROUTED_GROUPS }),
  answer: GROUPS_AT_MOMENT,
};

/** The answer says whether the groups still have these revisions. */
export const CONFIRM_MOMENT: RequestKind<MomentPart, boolean> = {
  id: RequestId.BackupConfirm,
  name: 'confirm the moment of a backup',
  question: MOMENT_PART,
  answer: flag,
};

export const KEEP_MOMENT: RequestKind<MomentPart, undefined> = {
  id: RequestId.BackupKeep,
  name: 'keep the moment of a backup',
  question: MOMENT_PART,
  answer: nothing,
};

/** Unlike `KEEP_MOMENT`, it does not end the pause. */
export const KEEP_FILES: RequestKind<MomentPart, undefined> = {
  id: RequestId.BackupKeepFiles,
  name: 'keep the files of a backup',
  question: MOMENT_PART,
  answer: nothing,
};
