/** How many durations are kept. */
const KEPT = 32;
/** A median of fewer durations says too little. */
const COUNT_MIN = 3;

/** The latest durations of something, with the times at which they ended. Adding one allocates nothing. */
export class RecentDurations {
  readonly #durationsMs = new Float64Array(KEPT);
  readonly #endsMs = new Float64Array(KEPT).fill(-Infinity);
  #next = 0;

  add(durationMs: number, nowMs: number): void {
    this.#durationsMs[this.#next] = durationMs;
    this.#endsMs[this.#next] = nowMs;
    this.#next = (this.#next + 1) % KEPT;
  }

  /** The durations that ended after this time, in ascending order. */
  since(timeMs: number): number[] {
    return [...this.#durationsMs].filter((_, at) => (this.#endsMs[at] ?? -Infinity) > timeMs).sort((a, b) => a - b);
  }

  /** Their median; undefined if there are too few. */
  medianSince(timeMs: number): number | undefined {
    const durations = this.since(timeMs);
    return durations.length < COUNT_MIN ? undefined : durations[Math.floor(durations.length / 2)];
  }
}
