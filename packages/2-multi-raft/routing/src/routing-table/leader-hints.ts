/** The last known leader of a group. */
export interface LeaderHint {
  readonly leader: number;
  /** The term of this leadership. A hint with a lower term never replaces one with a higher term. */
  readonly term: number;
}

/**
 * The last known leaders of groups: soft state of one node or client, which is never stored or sent. It only suggests
 * which node to ask first.
 */
export class LeaderHints {
  readonly #hints: Map<number, LeaderHint> = new Map();

  /** The hint for a group; undefined if unknown. */
  get(group: number): LeaderHint | undefined {
    return this.#hints.get(group);
  }

  /** Learns the leader of a term. Returns whether the hint changed; a lower term or the same leader changes nothing. */
  learn(group: number, leader: number, term: number): boolean {
    const known = this.#hints.get(group);
    if (known !== undefined && (term < known.term || (term === known.term && leader === known.leader))) return false;
    this.#hints.set(group, { leader, term });
    return true;
  }

  /** Removes the hint for a group, for example after that node said that it is not the leader. */
  forget(group: number): void {
    this.#hints.delete(group);
  }

  /** Removes all hints that name this node, for example when it has left. Returns the affected groups, ascending. */
  forgetNode(node: number): number[] {
    const groups = [...this.#hints].filter(([, hint]) => hint.leader === node).map(([group]) => group);
    for (const group of groups) this.#hints.delete(group);
    return groups.sort((a, b) => a - b);
  }
}
