/** The committed entries of a group, as first reported. It only grows, and all replicas must agree with it. */
export class CommittedLog {
  /** By one-based index. 0 if unknown. */
  readonly #terms: number[] = [0];
  /** By index: term of the replica that said so first. */
  readonly #reportedInTerm: number[] = [0];

  /** The highest index that anybody said to be committed. */
  get lastIndex(): number {
    return this.#terms.length - 1;
  }

  /** Term of the entry at `index`; -1 where nothing is known of it. */
  termAt(index: number): number {
    const term = this.#terms[index];
    return term === undefined || (term === 0 && index > 0) ? -1 : term;
  }

  /** The term in which the entry at `index` was first reported as committed, or -1. */
  saidIn(index: number): number {
    return this.#reportedInTerm[index] ?? -1;
  }

  /** The entry after the last one is committed. `term` is -1 where only a snapshot reaches it. */
  extend(term: number, saidIn: number): void {
    this.#terms.push(Math.max(term, 0));
    this.#reportedInTerm.push(saidIn);
  }

  /** Records the term of an entry that was only known through a snapshot. */
  learn(index: number, term: number): void {
    if (this.#terms[index] === 0 && term > 0) this.#terms[index] = term;
  }
}
