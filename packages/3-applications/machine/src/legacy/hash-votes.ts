/** The hashes of this many checks are kept, for replicas that lag. */
const CHECKS_KEPT = 8;

/**
 * `agreed`: a majority of the voters has this replica's hash. `outvoted`: it never can. `disputed`: a voter has
 * another hash, and those that decide have not reported.
 */
export type Verdict = 'agreed' | 'outvoted' | 'disputed' | 'unknown';

/** The hashes that the replicas of one group have reported, by the index of the check in the log. */
export class HashVotes {
  readonly #checks = new Map<number, Map<number, number>>();

  record(index: number, node: number, hash: number): void {
    const hashes = this.#checks.get(index) ?? new Map<number, number>();
    this.#checks.set(index, hashes.set(node, hash));
    if (this.#checks.size > CHECKS_KEPT) this.#checks.delete(Math.min(...this.#checks.keys()));
  }

  /** The voters whose hash is not that of `node`. */
  differing(index: number, node: number, voters: readonly number[]): readonly number[] {
    const hashes = this.#checks.get(index);
    const own = hashes?.get(node);
    return own === undefined ? [] : voters.filter((voter) => (hashes?.get(voter) ?? own) !== own);
  }

  verdict(index: number, node: number, voters: readonly number[]): Verdict {
    const hashes = this.#checks.get(index);
    if (hashes?.has(node) !== true) return 'unknown';
    const differing = this.differing(index, node, voters).length;
    const reported = voters.filter((voter) => hashes.has(voter)).length;
    if (2 * (reported - differing) > voters.length) return 'agreed';
    if (differing === 0) return 'unknown';
    return 2 * differing >= voters.length ? 'outvoted' : 'disputed';
  }
}
