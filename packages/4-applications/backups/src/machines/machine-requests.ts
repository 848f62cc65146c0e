// The requests between the members of a cluster of state machines over bytes, for its backups.
import { blob, type Codec, flag, list, nothing, optional, struct, varint } from '@flotilla/bytes/internal';
import { type ReplicaPosition, RequestId, type RequestKind } from '@flotilla/cluster/internal';
import { type Register, REGISTER } from './record-machine.js';

/** The cluster level that these requests, and the record in group 0, need. */
export const MACHINE_BACKUPS_LEVEL = 12;

/** A group as the writer's routing table has it. */
export interface RoutedGroup {
  readonly group: number;
  readonly splits: number;
}

export interface GroupPosition extends ReplicaPosition {
  readonly group: number;
}

/** Some groups of the moment with this id. */
export interface MomentGroups {
  readonly id: number;
  readonly groups: readonly number[];
}

/** A chunk of a snapshot, in the spool file of the group's leader. */
export interface SpooledChunk {
  readonly hash: Uint8Array;
  readonly offset: number;
  readonly size: number;
}

export const SPOOLED_CHUNKS: Codec<readonly SpooledChunk[]> = list(
  struct<SpooledChunk>({ hash: blob(), offset: varint, size: varint }),
);

export interface SpooledPage {
  /** Encoded with `SPOOLED_CHUNKS`. Undefined if the page is not complete yet. */
  readonly chunks: Uint8Array | undefined;
  readonly isLast: boolean;
  /** The size of the spool file so far. */
  readonly bytes: number;
}

const MOMENT_GROUPS = struct<MomentGroups>({ id: varint, groups: list(varint) });

export const READ_RECORD: RequestKind<undefined, Register> = {
  id: RequestId.ReadRecord,
  name: 'read the record of the backups',
  question: nothing,
  answer: REGISTER,
};

export const RESERVE: RequestKind<{ readonly id: number; readonly groups: readonly RoutedGroup[] }, undefined> = {
  id: RequestId.ReserveStates,
  name: 'reserve groups for a backup',
  question: struct({ id: varint, groups: list(struct({ group: varint, splits: varint })) }),
  answer: nothing,
};

/** The pause ends by itself after `limitMs`. */
export const PAUSE: RequestKind<{ readonly id: number; readonly limitMs: number }, readonly GroupPosition[]> = {
  id: RequestId.PauseStates,
  name: 'pause commands for a backup',
  question: struct({ id: varint, limitMs: varint }),
  answer: list(struct({ group: varint, incarnation: varint, term: varint, index: varint, splits: varint })),
};

/** It names the groups whose states the writer needs. */
export const CONFIRM: RequestKind<MomentGroups, undefined> = {
  id: RequestId.ConfirmStates,
  name: 'confirm the moment of a backup',
  question: MOMENT_GROUPS,
  answer: nothing,
};

/** It names the groups that the writer still needs. Without any, the moment ends. */
export const KEEP: RequestKind<MomentGroups, undefined> = {
  id: RequestId.KeepStates,
  name: 'keep the states of a backup',
  question: MOMENT_GROUPS,
  answer: nothing,
};

export const LIST_CHUNKS: RequestKind<Readonly<Record<'id' | 'group' | 'page', number>>, SpooledPage> = {
  id: RequestId.ListState,
  name: 'list the chunks of a state',
  question: struct({ id: varint, group: varint, page: varint }),
  answer: struct<SpooledPage>({ chunks: optional(blob()), isLast: flag, bytes: varint }),
};

export const READ_CHUNK: RequestKind<Readonly<Record<'id' | 'group' | 'offset' | 'size', number>>, Uint8Array> = {
  id: RequestId.ReadState,
  name: 'read a chunk of a state',
  question: struct({ id: varint, group: varint, offset: varint, size: varint }),
  answer: blob(),
};
