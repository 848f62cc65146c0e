import type { LeaderChange } from '@flotilla/cluster';
import type { FlotillaError } from '@flotilla/errors';
import type { FullNode } from './endpoint-node.js';
import { groupNotFound, notLeader, quorumLost } from './refusals.js';

/** Caches the leader of each local group. */
export class Leadership {
  readonly #node: FullNode;
  /** Leader of each group held; 0: unknown. */
  readonly #leaders = new Map<number, number>();
  /** Groups whose leader was heard of since this node started. */
  readonly #met = new Set<number>();

  constructor(node: FullNode) {
    this.#node = node;
    for (const { group, leader } of node.groupStatuses()) this.#set(group, leader ?? 0);
  }

  opened(group: number): void {
    if (!this.#leaders.has(group)) this.#leaders.set(group, 0);
  }

  changed(change: LeaderChange): void {
    this.#set(change.group, change.leader);
  }

  #set(group: number, leader: number): void {
    this.#leaders.set(group, leader);
    if (leader !== 0) this.#met.add(group);
  }

  removed(group: number): void {
    this.#leaders.delete(group);
    this.#met.delete(group);
  }

  /** Whether a leader of the group was heard of since this node started. */
  met(group: number): boolean {
    return this.#met.has(group);
  }

  /** Whether this node leads the group. */
  leads(group: number): boolean {
    const leader = this.#leaders.get(group);
    return leader !== undefined && leader !== 0 && leader === this.#node.nodeId;
  }

  /** Groups that this node leads, ascending. */
  led(): number[] {
    return [...this.#leaders.keys()].filter((group) => this.leads(group)).sort((a, b) => a - b);
  }

  /** Why a request for the leader is not for this node. */
  refusal(group: number): FlotillaError {
    if (!this.#leaders.has(group)) return groupNotFound(group);
    const leader = this.#node.leaderHint(group);
    return (leader === undefined ? quorumLost(this.#node, group) : undefined) ?? notLeader(group, leader);
  }
}
