/** Time between the starts of two moves, in ms. */
const GAP_MS = 300;
/** The gap in a busy cluster, where the catch-up and clean-up of one move should end before the next begins. */
const BUSY_GAP_MS = 1_000;
/** A cluster is busy above this many requests per second. */
const BUSY_REQUESTS = 100;

/** The gap shrinks with many groups, so that all of them can start within this time, in ms. */
const ALL_GROUPS_MS = 10_000;

/**
 * Staggers the moves of replicas. Each move makes every node apply several metadata entries, and clients
 * notice when these bursts coincide. A move that is stuck delays no other.
 */
export class MovePace {
  readonly #startMs = new Map<number, number>();
  #nextMs = -Infinity;
  #gapMs = GAP_MS;

  /** Takes the requests per second of each data group. */
  weigh(loads: ReadonlyMap<number, number>): void {
    let requests = 0;
    for (const load of loads.values()) requests += load;
    this.#gapMs = requests > BUSY_REQUESTS ? BUSY_GAP_MS : GAP_MS;
  }

  /** Whether the move of a group may start. The first call reserves its turn. */
  isDue(group: number, groupCount: number, nowMs: number): boolean {
    let startMs = this.#startMs.get(group);
    if (startMs === undefined) {
      startMs = Math.max(nowMs, this.#nextMs);
      this.#startMs.set(group, startMs);
      this.#nextMs = startMs + Math.min(this.#gapMs, ALL_GROUPS_MS / groupCount);
    }
    return nowMs >= startMs;
  }

  /** A split is as much work as a move, so the next move keeps its distance. */
  splitRuns(nowMs: number): void {
    this.#nextMs = Math.max(this.#nextMs, nowMs + this.#gapMs);
  }

  /** The group has no move left to start. */
  forget(group: number): void {
    this.#startMs.delete(group);
  }
}
