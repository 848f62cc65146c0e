/** Requests are counted in windows of this length (ms). */
const WINDOW_MS = 10_000;
/** Keyspaces of one group that a window counts. */
const KEYSPACES_MAX = 65_536;

/** Requests by group and keyspace. */
type Counts = Map<number, Map<number, number>>;

/** How the clients of this node use named keyspaces. Times are those of the node's runtime, in ms. */
export class KeyspaceTraffic {
  /** The present window, and the two before it. */
  #windows: [Counts, Counts, Counts] = [new Map(), new Map(), new Map()];
  #window = 0;

  count(group: number, keyspace: number, nowMs: number): void {
    const [groups] = this.#windowsAt(nowMs);
    let counts = groups.get(group);
    if (counts === undefined) groups.set(group, (counts = new Map()));
    const before = counts.get(keyspace) ?? 0;
    if (before > 0 || counts.size < KEYSPACES_MAX) counts.set(keyspace, before + 1);
  }

  /**
   * Requests a second, by keyspace. The lower of the last two windows counts, since a split cannot be undone after a
   * burst.
   */
  rates(group: number, nowMs: number): Map<number, number> {
    const [, last, before] = this.#windowsAt(nowMs).map((groups) => groups.get(group));
    const rateOf = (keyspace: number, count: number): number =>
      (Math.min(count, before?.get(keyspace) ?? 0) * 1_000) / WINDOW_MS;
    return new Map(Array.from(last ?? [], ([keyspace, count]) => [keyspace, rateOf(keyspace, count)]));
  }

  #windowsAt(nowMs: number): readonly [Counts, Counts, Counts] {
    const window = Math.floor(nowMs / WINDOW_MS);
    for (let passed = Math.min(3, window - this.#window); passed > 0; passed--)
      this.#windows = [new Map(), this.#windows[0], this.#windows[1]];
    this.#window = window;
    return this.#windows;
  }
}
