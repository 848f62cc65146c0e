/** Beyond this many, every second offset is forgotten. That only makes a lease end a little later. */
const OFFSETS_MAX = 64;

/** A checkpoint, and by how much its time was ahead of this replica's running time when it was applied (ms). */
interface TimeOffset {
  readonly timeMs: number;
  readonly offset: number;
}

/** Remembers how far the group's time has been ahead of the running time. Each election makes it fall behind. */
export class TimeOffsets {
  /** By time. Each offset is higher than all later ones. */
  #offsets: TimeOffset[] = [];

  note(timeMs: number, offset: number): void {
    const last = this.#offsets.at(-1);
    if (last?.timeMs === timeMs && last.offset === offset) return;
    while ((this.#offsets.at(-1)?.offset ?? Infinity) <= offset) this.#offsets.pop();
    if (this.#offsets.length === OFFSETS_MAX) this.#offsets = this.#offsets.filter((_, at) => at % 2 === 0);
    this.#offsets.push({ timeMs, offset });
  }

  /** Takes those of a group that had the same checkpoints up to that time. */
  inherit(parent: TimeOffsets, timeMs: number): void {
    this.#offsets = parent.#offsets.filter((each) => each.timeMs <= timeMs);
  }

  /** The highest offset of the checkpoints after that time of the group; -Infinity if there is none. */
  highestAfter(timeMs: number): number {
    return this.#offsets.find((each) => each.timeMs > timeMs)?.offset ?? -Infinity;
  }
}
