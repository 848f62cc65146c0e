import type { ConfChange, ConfChangeV2 } from '@flotilla/raft-core';
import type { GroupStatus, PeerProgress } from '../../host/group/group-status.js';
import type { ConfChanged, WaitOptions } from '../../host/group-set/hosted-groups.js';

/** The groups of this node, as changes of their members need them. */
export interface GroupHost {
  readonly nodeId: number;
  /** Ids of the groups held, ascending. */
  groupIds(): readonly number[];
  hasGroup(group: number): boolean;
  /** Throws GroupNotFound. */
  status(group: number): GroupStatus;
  /** Progress of all peers of a led group by id; undefined where this node does not lead it. */
  progress(group: number): ReadonlyMap<number, PeerProgress> | undefined;
  proposeConfChange(group: number, change: ConfChange | ConfChangeV2, options?: WaitOptions): Promise<ConfChanged>;
  /** Resolves when this node has applied all that is committed now. */
  readIndex(group: number, options?: WaitOptions): Promise<number>;
  transferLeadership(group: number, to: number, options?: WaitOptions): Promise<void>;
  /**
   * Opens an empty replica, for the group's leader to fill. Status shows `voters` and `learners` until the leader was
   * heard.
   */
  addGroupAsLearner(
    group: number,
    voters: readonly number[],
    learners: readonly number[],
    options: { readonly incarnation: number },
  ): void;
  /** Drops a replica; resolves when the disk has it. */
  removeGroup(group: number): Promise<void>;
}
