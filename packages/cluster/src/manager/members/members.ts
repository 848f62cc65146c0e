import type { NodeInfo } from '@flotilla/routing';
import type { WaitOptions } from '../../host/group-set/hosted-groups.js';

/** A node of the cluster with the replicas that it holds. */
export interface Member {
  readonly node: NodeInfo;
  /** Groups in which it votes, ascending. */
  readonly voterOf: readonly number[];
  /** Groups that it follows as learner, ascending. */
  readonly learnerOf: readonly number[];
  /** Groups that it leads, as far as is known, ascending. */
  readonly leaderOf: readonly number[];
}

/** What a new node needs to join. */
export interface AddedMember {
  /** To be given to the node as its `nodeId`. */
  readonly nodeId: number;
  readonly clusterId: string;
  /** Addresses of nodes that it can join through. */
  readonly seeds: readonly string[];
}

/**
 * Keys to be put on a node's record and to be taken off it: SHA-256 of the SubjectPublicKeyInfo, 64 lower-case
 * hexadecimal digits each.
 */
export interface PinChange {
  readonly add?: readonly string[];
  readonly remove?: readonly string[];
}

/**
 * Changes the cluster's nodes through group 0's leader. Calls reject with NotReady or NotLeader if there is no leader,
 * with a specific refusal, or with an unknown outcome.
 */
export interface Members {
  /** Nodes as this node knows them; works without a leader. */
  list(): readonly Member[];
  /** Reserves an id for a new node. Rejects with NodeIdCollision if the id was ever used. */
  add(request?: { readonly nodeId?: number }, options?: WaitOptions): Promise<AddedMember>;
  /**
   * Moves a node's replicas to others and takes it out of the cluster; resolves when it is out. Leadership leaves
   * first. Rejects with UnsafeMembershipChange where a group would be left with too few voters, QuorumLost where too
   * few of them are alive.
   */
  remove(node: number, options?: WaitOptions): Promise<void>;
  /**
   * Puts one node in the place of another: it learns, catches up, and one joint change a group puts it in and the old
   * one out, group 0 last. Resolves when the old node is out. A node that is being removed already gives what it still
   * has to the new one.
   */
  replace(oldNode: number, newNode: number, options?: WaitOptions): Promise<void>;
  /**
   * Calls off the removal of a node that is not out yet: it keeps the replicas that it still has. Does nothing for a
   * node that is not being removed. Rejects with InvalidArgument for one that is out, and with IncompatibleVersion
   * below cluster level 2.
   */
  keep(node: number, options?: WaitOptions): Promise<void>;
  /**
   * Pins and unpins a node's keys, up to 8. Connections that use an unpinned key are closed. Rejects with
   * InvalidArgument for an invalid key or an unknown node, or if no key would remain.
   */
  pin(node: number, change: PinChange, options?: WaitOptions): Promise<void>;
}
