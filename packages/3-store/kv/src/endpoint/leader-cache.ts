import type { FlotillaError } from '@flotilla/errors';
import type { FullNode } from './endpoint-node.js';
import { groupNotFound, notLeader, quorumLost } from './refusals.js';

/** Caches the leader of each local group. */
export class LeaderCache {
  readonly #node: FullNode;
  /** The leader of each local group; 0 if unknown. */
  readonly #leaders = new Map<number, number>();
  /** Groups that have had a known leader since this node started. */
  readonly #seenLeader = new Set<number>();

  constructor(node: FullNode) {
    this.#node = node;
    for (const { group, leader } of node.groupStatuses()) this.changed(group, leader ?? 0);
  }

  opened(group: number): void {
    if (!this.#leaders.has(group)) this.#leaders.set(group, 0);
  }

  changed(group: number, leader: number): void {
    this.#leaders.set(group, leader);
    if (leader !== 0) this.#seenLeader.add(group);
  }

  removed(group: number): void {
    this.#leaders.delete(group);
    this.#seenLeader.delete(group);
  }

  /** Whether this node has a replica of the group. */
  has(group: number): boolean {
    return this.#leaders.has(group);
  }

  /** Whether the group has had a known leader since this node started. */
  hasSeenLeader(group: number): boolean {
    return this.#seenLeader.has(group);
  }

  /** Whether this node leads the group. */
  leads(group: number): boolean {
    const leader = this.#leaders.get(group);
    return leader !== undefined && leader !== 0 && leader === this.#node.nodeId;
  }

  /** The error for a request that only the leader can serve. */
  refusal(group: number): FlotillaError {
    if (!this.#leaders.has(group)) return groupNotFound(group);
    const leader = this.#node.leaderHint(group);
    return (leader === undefined ? quorumLost(this.#node, group) : undefined) ?? notLeader(group, leader);
  }
}
