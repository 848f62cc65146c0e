import type { KeyspaceMove } from '@flotilla/routing';

/** The state of one group at a moment. A split changes the content of a group, but not its revision. */
export interface GroupAtMoment {
  readonly group: number;
  readonly revision: number;
  /** How many splits the group had applied. */
  readonly splits: number;
}

/** The state that all data groups had at the same time. See docs/internals/backups.md. */
export interface Moment {
  /** A random number, under which the servers keep these states. */
  readonly id: number;
  /** Ascending by group. */
  readonly groups: readonly GroupAtMoment[];
  /** The group of each vShard. */
  readonly vshards: readonly number[];
  /** Absent if no keyspace has moved. */
  readonly keyspaces?: readonly KeyspaceMove[];
}

/** The servers keep the states of a moment for this long after they were last asked to, in ms. */
export const MOMENT_KEPT_MS = 60_000;
