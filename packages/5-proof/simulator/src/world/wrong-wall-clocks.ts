/** The wall clock of a computer starts at most this far from the true time, in ms. */
export const WALL_CLOCK_OFFSET_MS_MAX = 5_000;

/** Tracks the steps of wall clocks. A step that a majority of a group seems to share cannot be told from downtime. */
export class WrongWallClocks {
  readonly #computers = new Set<string>();
  readonly #hasOneComputer: boolean;
  #steppedMs = 0;
  #hasGrown = false;

  /** @param computers - The number of computers at the start */
  constructor(computers: number) {
    this.#hasOneComputer = computers === 1;
  }

  stepped(computer: string, ms: number): void {
    this.#computers.add(computer);
    this.#steppedMs += Math.abs(ms);
  }

  /** If another computer takes over from the only one, nothing outvotes the offset between their clocks. */
  computerAdded(): void {
    this.#hasGrown = this.#hasOneComputer;
  }

  /**
   * How early a key may end because of the steps so far, in ms. One wrong clock among several is outvoted, but perhaps
   * by a node that was away and must use the origin of another. Then the offsets of the two clocks count.
   */
  get earlyMs(): number {
    if (this.#hasGrown) return this.#steppedMs + 2 * WALL_CLOCK_OFFSET_MS_MAX;
    const isOutvoted = this.#computers.size === 1 && !this.#hasOneComputer;
    return isOutvoted ? Math.min(this.#steppedMs, 2 * WALL_CLOCK_OFFSET_MS_MAX) : this.#steppedMs;
  }
}
