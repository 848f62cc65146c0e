import type { NodeInfo } from '@flotilla/routing';
import type { WaitOptions } from '../../host/group-set/hosted-groups.js';
import type { CordonReason } from '../metadata/metadata-state.js';

/** A node of the cluster with the replicas that it holds. */
export interface Member {
  readonly node: NodeInfo;
  /** Groups in which it votes, ascending. */
  readonly voterOf: readonly number[];
  /** Groups that it follows as learner, ascending. */
  readonly learnerOf: readonly number[];
  /** Groups that it leads, as far as is known, ascending. */
  readonly leaderOf: readonly number[];
  /** Why it is kept from leading; absent if it is not. */
  readonly cordon?: CordonReason;
}

/** Options for `cordon`. */
export interface CordonOptions extends WaitOptions {
  /**
   * Ends the cordon after this time, from 1 second to 7 days. Until then the server is not replaced, even if it is down
   * (default: no end, and no such protection).
   */
  readonly durationMs?: number | undefined;
}

/** The settings with which a new node joins. */
export interface AddedMember {
  /** Pass it to the node as its `nodeId`. */
  readonly nodeId: number;
  readonly clusterId: string;
  /** Addresses of nodes that it can join through. */
  readonly seeds: readonly string[];
}

/** Public keys to pin and to unpin: SHA-256 of the SubjectPublicKeyInfo, 64 lower-case hexadecimal digits each. */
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
   * Moves a node's leaderships and replicas to other nodes, removes it, and then resolves. Its keys are revoked,
   * unless another member has them too, or it has `rejoinAfterRemoval`. Rejects with
   * UnsafeMembershipChange if a group would have too few voters, and with QuorumLost if too few of them are alive.
   */
  remove(node: number, options?: WaitOptions): Promise<void>;
  /**
   * Replaces one node by another, and resolves when the old node is removed. In each group the new node catches up as a
   * learner, and one joint change swaps the two; group 0 comes last. If the old node is being removed already, the new
   * one gets its remaining replicas.
   */
  replace(oldNode: number, newNode: number, options?: WaitOptions): Promise<void>;
  /**
   * Cancels the removal of a node, which keeps its remaining replicas. Does nothing for a node that is not being
   * removed. Rejects with InvalidArgument if the removal has finished.
   */
  keep(node: number, options?: WaitOptions): Promise<void>;
  /**
   * Keeps a server from leading, as before maintenance, and resolves when that is decided. Its groups then get other
   * leaders, and it keeps its replicas. Rejects with InvalidArgument unless the cordoned servers stay a minority.
   */
  cordon(node: number, options?: CordonOptions): Promise<void>;
  /** Lets a server lead again. One that is still slow is cordoned anew. */
  uncordon(node: number, options?: WaitOptions): Promise<void>;
  /**
   * Pins and unpins a node's keys or SPIFFE ids, up to 8. Connections that use an unpinned key are closed. Rejects with
   * InvalidArgument for an invalid key or an unknown node, or if no key would remain.
   */
  pin(node: number, change: PinChange, options?: WaitOptions): Promise<void>;
}
