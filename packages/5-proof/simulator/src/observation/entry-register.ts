import { crc32c } from '@flotilla/bytes';
import { type Entry, EntryType } from '@flotilla/raft-core';

/** An entry as it was first observed. */
export interface RegisteredEntry {
  readonly term: number;
  /** A digest of the entry's type and data. */
  readonly digest: number;
  /** The term of the previous entry, or -1 if it is unknown. */
  previousTerm: number;
}

/**
 * All entries ever observed in any log of a group, by index and term, each with the term of its predecessor. By
 * induction, logs that agree with this register satisfy Log Matching (Raft paper, figure 3).
 */
export class EntryRegister {
  /** The first entry observed at each index. Most indexes have no other. */
  readonly #first: (RegisteredEntry | undefined)[] = [];
  readonly #others = new Map<number, RegisteredEntry[]>();

  /** Records an entry, unless its index and term are already known. */
  register(entry: Entry, previousTerm: number): void {
    const { index, term } = entry;
    const known = this.find(index, term);
    if (known !== undefined) {
      if (known.previousTerm < 0) known.previousTerm = previousTerm;
      return;
    }
    const registered: RegisteredEntry = { term, digest: digestOf(entry), previousTerm };
    const others = this.#others.get(index);
    if (this.#first[index] === undefined) this.#first[index] = registered;
    else if (others === undefined) this.#others.set(index, [registered]);
    else others.push(registered);
  }

  /** Undefined if no such entry was observed. */
  find(index: number, term: number): RegisteredEntry | undefined {
    const first = this.#first[index];
    if (first === undefined || first.term === term) return first;
    return this.#others.get(index)?.find((other) => other.term === term);
  }
}

/** Whether an entry reaches the state machine: it is neither empty nor a membership change. */
export function isCommand({ type, data }: Entry): boolean {
  return type === EntryType.Normal && data.length > 0;
}

/** A 32-bit digest of an entry's kind and data. */
export function digestOf({ type, data }: Pick<Entry, 'type' | 'data'>): number {
  return crc32c(data, type);
}
