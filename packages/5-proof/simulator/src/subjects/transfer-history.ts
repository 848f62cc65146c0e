/** When transfers began and were acknowledged. Its clock counts the operations that have begun. */
export class TransferHistory {
  #begun = 0;
  readonly #acknowledgedAt = new Map<number, number>();

  get now(): number {
    return this.#begun;
  }

  /** Returns the number of a new transfer or backup, which is also the time of its beginning. */
  begin(): number {
    return ++this.#begun;
  }

  acknowledged(transfer: number): void {
    this.#acknowledgedAt.set(transfer, this.#begun);
  }

  /** Why these transfers are not those of one moment after `begunAt`; undefined if they are. */
  gapIn(held: ReadonlySet<number>, begunAt: number): string | undefined {
    const latest = Math.max(begunAt, ...held);
    const [missing] = [...this.#acknowledgedAt].find(([transfer, at]) => at < latest && !held.has(transfer)) ?? [];
    if (missing === undefined) return undefined;
    const later = latest === begunAt ? 'the backup' : `transfer ${latest}, which it holds,`;
    return `lacks transfer ${missing}, which was acknowledged before ${later} began`;
  }
}
