import type { Group } from '../group/group.js';

/**
 * Groups with committed entries to deliver. A round serves group 0 first, then the data groups in turn. It always
 * serves at least one data group, so that group 0 cannot starve them.
 */
export class ApplyRound {
  readonly #waiting = new Set<Group>();

  get isEmpty(): boolean {
    return this.#waiting.size === 0;
  }

  add(group: Group): void {
    this.#waiting.add(group);
  }

  /**
   * Applies once for each group, or until `isOver`. Calls `applying` before each group, and `applied` after it if it
   * applied entries. Those with more left come last in the next round.
   */
  run(isOver: () => boolean, applying: (group: Group) => void, applied: (group: Group, entries: number) => void): void {
    if (this.#waiting.size === 0) return;
    const round = [...this.#waiting];
    const first = round.findIndex((group) => group.id === 0);
    if (first > 0) round.unshift(...round.splice(first, 1));
    let dataGroups = 0;
    for (const group of round) {
      if (dataGroups > 0 && isOver()) return;
      this.#waiting.delete(group);
      applying(group);
      const entries = group.apply(isOver);
      if (group.hasApplies) this.#waiting.add(group);
      if (entries > 0) applied(group, entries);
      if (group.id !== 0) dataGroups++;
    }
  }

  clear(): void {
    this.#waiting.clear();
  }
}
