import { NO_DEADLINE } from '../protocol/lease-operation.js';
import { BTree } from '../store/key-index.js';
import type { Version } from '../store/version.js';

/** Memory that an expiry adds to its key, in bytes; measured on Node 24. */
const EXPIRY_BYTES = 24;

/**
 * The live versions that have a deadline, the earliest first. It follows from the versions, so snapshots do not contain
 * it. Keys that left in a split stay until they are purged or due.
 */
export class ExpiringKeys {
  readonly #versions = new BTree<Version, undefined>(undefined, compareDeadlines);

  get size(): number {
    return this.#versions.size;
  }

  /** Memory in bytes; an estimate. */
  get bytes(): number {
    return this.#versions.size * EXPIRY_BYTES;
  }

  /** The earliest deadline; Infinity: there is none. */
  get firstDeadline(): number {
    return this.#versions.minKey()?.deadline ?? Infinity;
  }

  /** The newest version of a key has changed. Undefined: the key has none. */
  replace(before: Version | undefined, after: Version | undefined): void {
    if (before !== undefined && before.deadline !== NO_DEADLINE) this.#versions.delete(before);
    if (after !== undefined && after.deadline !== NO_DEADLINE) this.#versions.set(after, undefined);
  }

  /** The first versions whose deadline is not after `timeMs`, at most `max`. */
  due(timeMs: number, max: number): Version[] {
    const due: Version[] = [];
    for (const version of this.#versions.keys()) if (version.deadline > timeMs || due.push(version) === max) break;
    return due;
  }
}

function compareDeadlines(a: Version, b: Version): number {
  return a.deadline - b.deadline || (a.key < b.key ? -1 : a.key > b.key ? 1 : 0);
}
