/** Time between the starts of two moves, in ms. */
const GAP_MS = 300;

/** The gap shrinks with many groups, so that all of them can start within this time, in ms. */
const ALL_GROUPS_MS = 10_000;

/**
 * Staggers the moves of replicas. Each move makes every node apply several metadata entries, and clients
 * notice when these bursts coincide. A move that is stuck delays no other.
 */
export class MovePace {
  readonly #startMs = new Map<number, number>();
  #nextMs = -Infinity;

  /** Whether the move of a group may start. The first call reserves its turn. */
  isDue(group: number, groupCount: number, nowMs: number): boolean {
    let startMs = this.#startMs.get(group);
    if (startMs === undefined) {
      startMs = Math.max(nowMs, this.#nextMs);
      this.#startMs.set(group, startMs);
      this.#nextMs = startMs + Math.min(GAP_MS, ALL_GROUPS_MS / groupCount);
    }
    return nowMs >= startMs;
  }

  /** A split is as much work as a move, so the next move keeps its distance. */
  splitRuns(nowMs: number): void {
    this.#nextMs = Math.max(this.#nextMs, nowMs + GAP_MS);
  }

  /** The group has no move left to start. */
  forget(group: number): void {
    this.#startMs.delete(group);
  }
}
