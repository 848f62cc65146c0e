import { COPY_BUDGET, FlotillaError } from '@flotilla/errors/internal';
import { BoundedCache } from '@flotilla/runtime/internal';

/** A writer's earlier bytes count less by the factor e after this time (ms). */
const MEMORY_MS = 2_000;
/** A writer may hold this part of the reserve that is still free. */
const SHARE_OF_FREE = 1 / 4;
const WRITERS_MAX = 4_096;
/** On a fast link, the next measurement of the copy may already have bytes to spare. */
const RETRY_AFTER_MS = 20;

/** What the log of a group may still take, as of one measurement. All are in bytes. */
export interface Allowance {
  /** Negative if the log is ahead of the peer's progress. */
  readonly spareBytes: number;
  /** For the writers that write little, while nothing is spare. */
  readonly reserveBytes: number;
  /** A larger write would push the log over its limit, and the copy would begin anew. */
  readonly writeBytesMax: number;
}

export const UNLIMITED: Allowance = { spareBytes: Infinity, reserveBytes: Infinity, writeBytesMax: Infinity };

/** The owner of a budget. */
export interface BudgetSource {
  now(): number;
  /** Calls `allow` if the last measurement is old. */
  refresh(): void;
  refused(): void;
}

/**
 * The bytes that a group may log while a peer copies it. Nothing waits: a write is admitted or refused. While bytes are
 * spare, any write is admitted. Otherwise writers share a reserve by dynamic thresholds (Choudhury and Hahne 1998): a
 * write is admitted if its writer has used little, compared with what is free. So the heaviest writers are refused
 * first, and they leave room for the lighter ones.
 */
export class WriteBudget {
  readonly #group: number;
  readonly #source: BudgetSource;
  /** A write counts as at least this many bytes, so that small entries stay within the node's limit on entries. */
  readonly #writeBytesMin: number;
  readonly #writers = new BoundedCache<string, { readonly bytes: number; readonly atMs: number }>(WRITERS_MAX);
  #allowance: Allowance = UNLIMITED;
  #spareBytes = Infinity;
  #usedReserveBytes = 0;

  constructor(group: number, source: BudgetSource, writeBytesMin: number) {
    this.#group = group;
    this.#source = source;
    this.#writeBytesMin = writeBytesMin;
  }

  allow(allowance: Allowance): void {
    this.#allowance = allowance;
    this.#spareBytes = allowance.spareBytes;
    // The peer's progress first pays for the writes that were admitted while bytes were spare.
    this.#usedReserveBytes = Math.min(this.#usedReserveBytes, Math.max(0, -allowance.spareBytes));
  }

  /** The refusal that `admit` would return now. It spends nothing. */
  refusal(writer: string, bytes: number): FlotillaError | undefined {
    this.#source.refresh();
    const { reserveBytes, writeBytesMax } = this.#allowance;
    const shareBytes = Math.max(0, reserveBytes - this.#usedReserveBytes) * SHARE_OF_FREE;
    const fits =
      (this.#spareBytes >= 0 && bytes <= writeBytesMax) ||
      this.#recentBytes(nameOf(writer, bytes)) + bytes <= shareBytes;
    if (fits) return undefined;
    this.#source.refused();
    return new FlotillaError('Overloaded', {
      message:
        `group ${this.#group} is being copied to another member, and takes fewer bytes until that member has caught ` +
        `up. This write of about ${bytes} bytes was not applied; try it again later`,
      details: { resource: COPY_BUDGET, limit: Math.floor(shareBytes), retryAfterMs: RETRY_AFTER_MS },
    });
  }

  /**
   * Spends the bytes of a write that is about to be proposed, or returns its refusal.
   * @param writer Who writes, such as a tenant. Writes of one writer count together if they have about the same size
   */
  admit(writer: string, bytes: number): FlotillaError | undefined {
    const refusal = this.refusal(writer, bytes);
    if (refusal !== undefined) return refusal;
    const name = nameOf(writer, bytes);
    const spentBytes = Math.max(bytes, this.#writeBytesMin);
    if (this.#spareBytes < 0) this.#usedReserveBytes += spentBytes;
    this.#spareBytes -= spentBytes;
    this.#writers.set(name, { bytes: this.#recentBytes(name) + spentBytes, atMs: this.#source.now() });
    return undefined;
  }

  #recentBytes(name: string): number {
    const last = this.#writers.get(name);
    return last === undefined ? 0 : last.bytes * Math.exp((last.atMs - this.#source.now()) / MEMORY_MS);
  }
}

/** Sizes within a factor of four share a name, so a writer's large writes do not count against its small ones. */
function nameOf(writer: string, bytes: number): string {
  return `${Math.clz32(bytes) >> 1} ${writer}`;
}
