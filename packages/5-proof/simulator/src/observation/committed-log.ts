/** The committed entries of a group, as first reported. It only grows, and all replicas must agree with it. */
export class CommittedLog {
  /** By one-based index. 0 if unknown. */
  readonly #terms: number[] = [0];
  /** By index: the term of the replica that first reported the entry as committed. */
  readonly #reportedInTerm: number[] = [0];

  /** The highest index that any replica reported as committed. */
  get lastIndex(): number {
    return this.#terms.length - 1;
  }

  /** The term of the entry at `index`, or -1 if it is unknown. */
  termAt(index: number): number {
    const term = this.#terms[index];
    return term === undefined || (term === 0 && index > 0) ? -1 : term;
  }

  /** The term in which the entry at `index` was first reported as committed, or -1. */
  saidIn(index: number): number {
    return this.#reportedInTerm[index] ?? -1;
  }

  /** Records the next entry as committed. `term` is -1 if the entry is only known through a snapshot. */
  extend(term: number, saidIn: number): void {
    this.#terms.push(Math.max(term, 0));
    this.#reportedInTerm.push(saidIn);
  }

  /** Records the term of an entry that was only known through a snapshot. */
  learn(index: number, term: number): void {
    if (this.#terms[index] === 0 && term > 0) this.#terms[index] = term;
  }
}
