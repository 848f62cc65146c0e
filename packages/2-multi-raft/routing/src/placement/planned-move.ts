// What goes into a plan of replica moves, and what comes out.
import type { PlacementInput } from './placement-rule.js';
import type { ReplicaMove } from './replica-move.js';

/** Input of `planReplicaMoves`. */
export interface ReplicaPlanInput extends PlacementInput {
  /** Nodes that have been unreachable for so long that their replicas are replaced. */
  readonly dead: ReadonlySet<number>;
  /** The dead nodes that are here most of the time. They keep a replica that no other node would spread as well. */
  readonly restless?: ReadonlySet<number> | undefined;
  /** Nodes that have been unreachable for so long that the moves to them are planned anew (default: none). */
  readonly absent?: ReadonlySet<number> | undefined;
  /** Groups that have no leader, and so cannot change their members (default: none). */
  readonly leaderless?: ReadonlySet<number> | undefined;
  /** The node that should take the replicas of a draining node, by draining node (default: none). */
  readonly replacements?: ReadonlyMap<number, number> | undefined;
  /** Bytes of each group, as far as they are known: a small group is moved rather than a large one. */
  readonly sizes: ReadonlyMap<number, number>;
  /** Bytes of each data group's files, which the plan spreads evenly over the nodes (default: none). */
  readonly fileBytes?: ReadonlyMap<number, number> | undefined;
  /** Writes per second of each data group, which every replica must apply (default: none). */
  readonly writes?: ReadonlyMap<number, number> | undefined;
  /** Groups that moved for load recently, and must not move for balance yet (default: none). */
  readonly cooling?: ReadonlySet<number> | undefined;
  /** The most groups that may move at a time, including those already moving. */
  readonly movingMax: number;
}

/**
 * Why a replica moves: its group has too few working replicas; its node leaves the cluster; its node is short of memory
 * or disk space; too many share a failure domain; the nodes hold unequally many bytes of files, or unequally many
 * replicas; its node takes more writes than others. `cancelled` takes back a move that has failed or must give way to a
 * repair: `from` was to get the replica, and `to` keeps it.
 */
export type MoveReason = 'repair' | 'removal' | 'memory' | 'spread' | 'size' | 'even' | 'load' | 'cancelled';

/** A move, and why. */
export interface PlannedMove extends ReplicaMove {
  readonly reason: MoveReason;
}
