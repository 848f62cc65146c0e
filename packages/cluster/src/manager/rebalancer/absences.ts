/** Nodes that nobody hears, and since when. Known to the node that sweeps, and forgotten when it no longer does. */
export class Absences {
  /** When each node was last heard, or first missed. */
  readonly #heardAtMs = new Map<number, number>();

  /** @param heard Nodes that somebody hears now */
  look(members: Iterable<number>, heard: ReadonlySet<number>, nowMs: number): void {
    for (const node of members) if (heard.has(node) || !this.#heardAtMs.has(node)) this.#heardAtMs.set(node, nowMs);
  }

  /** Nodes that were missed at every look for this long. */
  longerThan(durationMs: number, nowMs: number): Set<number> {
    return new Set([...this.#heardAtMs].filter(([, atMs]) => nowMs - atMs >= durationMs).map(([node]) => node));
  }

  clear(): void {
    this.#heardAtMs.clear();
  }
}
