import type { Runtime } from '@flotilla/runtime';
import { progressOf } from '../group-set/group-reports.js';
import type { Group } from '../group/group.js';

/** A follower counts as down after it was inactive for this long, in ms. Each quorum check makes it look so briefly. */
const DOWN_AFTER_MS = 2_000;

/** Tells a leader which entries its live followers still need. Without them, a follower needs a whole snapshot. */
export class FollowerNeeds {
  readonly #runtime: Runtime;
  /** By follower: since when each look has found it inactive. */
  readonly #inactiveSinceMs = new WeakMap<Group, ReadonlyMap<number, number>>();

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** The index after which live followers need the log; Infinity if none does. */
  neededAfter(group: Group): number {
    if (!group.isLeader) return Infinity;
    const nowMs = this.#runtime.now();
    const before = this.#inactiveSinceMs.get(group);
    const inactive = new Map<number, number>();
    const base = group.log.firstIndex() - 1;
    let lowest = Infinity;
    for (const [node, { state, match, next }] of progressOf(group)) {
      if (!group.isRecentlyActive(node)) inactive.set(node, before?.get(node) ?? nowMs);
      if (nowMs - (inactive.get(node) ?? nowMs) >= DOWN_AFTER_MS) continue;
      // Entries in flight may be lost. A follower that is behind the log will continue after the snapshot.
      const held = state === 'replicate' ? match : next - 1;
      const index = held >= base ? held : (group.log.snapshotMark?.index ?? 0);
      if (index >= base) lowest = Math.min(lowest, index);
    }
    this.#inactiveSinceMs.set(group, inactive);
    return lowest;
  }
}
