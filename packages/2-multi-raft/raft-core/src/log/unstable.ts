import { invariant } from '../invariant.js';
import type { TraceSink } from '../trace/trace-event.js';
import { TraceKind } from '../trace/trace-kind.js';
import type { Entry } from './entry.js';
import type { Snapshot } from './snapshot.js';

const NONE: readonly Entry[] = [];

/**
 * The tail of the log, and a snapshot, that are not known to be durable.
 *
 * `entries[i]` has index `offset + i`. Entries before `offsetInProgress` are being written. Invariant: `offset <=
 * offsetInProgress <= offset + entries.length`.
 */
export class Unstable {
  snapshot: Snapshot | undefined;
  snapshotInProgress: boolean = false;
  entries: Entry[] = [];
  offset: number;
  offsetInProgress: number;
  private readonly id: number;
  private readonly trace: TraceSink | undefined;

  constructor(offset: number, id: number, trace: TraceSink | undefined) {
    // A second store, so that V8 does not take the field for a constant and deoptimise at the first snapshot.
    this.snapshot = undefined;
    this.offset = offset;
    this.offsetInProgress = offset;
    this.id = id;
    this.trace = trace;
  }

  /** Index of the last entry, or `offset - 1`. */
  get lastIndex(): number {
    return this.offset + this.entries.length - 1;
  }

  /** Term of the entry or the snapshot at `index`; -1 if there is neither. */
  term(index: number): number {
    if (index >= this.offset) {
      const entry = this.entries[index - this.offset];
      return entry === undefined ? -1 : entry.term;
    }
    return this.snapshot !== undefined && this.snapshot.index === index ? this.snapshot.term : -1;
  }

  /** Whether there are entries that are not being written yet. */
  get hasNext(): boolean {
    return this.offsetInProgress - this.offset < this.entries.length;
  }

  /** A copy of the entries that are not being written yet. */
  next(): readonly Entry[] {
    const from = this.offsetInProgress - this.offset;
    return from === this.entries.length ? NONE : this.entries.slice(from);
  }

  /** Whether there is a snapshot that is not being written yet. */
  get hasNextSnapshot(): boolean {
    return this.snapshot !== undefined && !this.snapshotInProgress;
  }

  /** Notes that everything is being written. */
  accept(): void {
    this.offsetInProgress = this.offset + this.entries.length;
    if (this.snapshot !== undefined) this.snapshotInProgress = true;
  }

  /**
   * Notes that all entries up to `index` are durable, if the entry there still has the given `term`. A later leader may
   * have replaced it during the write, and the new entry at the same index may not be durable yet (an ABA problem).
   */
  stableTo(index: number, term: number): void {
    const existing = this.term(index);
    if (existing < 0 || index < this.offset || existing !== term) {
      this.traceIgnored(index, term, existing);
      return;
    }
    const done = index + 1 - this.offset;
    this.entries = done === this.entries.length ? [] : this.entries.slice(done);
    this.offset = index + 1;
    if (this.offsetInProgress < this.offset) this.offsetInProgress = this.offset;
  }

  /** Notes that the snapshot at `index` is durable. */
  stableSnapshotTo(index: number): void {
    if (this.snapshot === undefined || this.snapshot.index !== index) return;
    this.snapshot = undefined;
    this.snapshotInProgress = false;
  }

  /** Replaces everything by a snapshot. */
  restore(snapshot: Snapshot): void {
    this.offset = snapshot.index + 1;
    this.offsetInProgress = this.offset;
    this.entries = [];
    this.snapshot = snapshot;
    this.snapshotInProgress = false;
  }

  /** Appends `added[from..]`, replacing any entries from its first index on. */
  truncateAndAppend(added: readonly Entry[], from: number): void {
    const first = added[from];
    if (first === undefined) return;
    const index = first.index;
    const end = this.offset + this.entries.length;
    invariant(index <= end, () => `append at ${index} leaves a gap after ${end - 1}`);
    if (index < end || index < this.offset) this.truncate(index);
    const entries = this.entries;
    for (let i = from; i < added.length; i++) entries.push(added[i] as Entry);
  }

  /** A copy of the entries in [low, high), which must all be here. */
  slice(low: number, high: number): Entry[] {
    invariant(
      low <= high && low >= this.offset && high <= this.offset + this.entries.length,
      () => `unstable slice [${low}, ${high}) is outside [${this.offset}, ${this.offset + this.entries.length})`,
    );
    return this.entries.slice(low - this.offset, high - this.offset);
  }

  private truncate(index: number): void {
    if (index <= this.offset) {
      this.trace?.({ kind: TraceKind.UnstableReplaced, id: this.id, index });
      this.entries = [];
      this.offset = index;
      this.offsetInProgress = index;
    } else {
      this.trace?.({ kind: TraceKind.UnstableTruncated, id: this.id, index });
      this.entries.length = index - this.offset;
      if (this.offsetInProgress > index) this.offsetInProgress = index;
    }
  }

  private traceIgnored(index: number, term: number, existing: number): void {
    if (this.trace === undefined) return;
    const reason = existing < 0 ? 'missing' : index < this.offset ? 'snapshot' : 'mismatch';
    this.trace({
      kind: TraceKind.StableIgnored,
      id: this.id,
      reason,
      index,
      term,
      existingTerm: Math.max(existing, 0),
    });
  }
}
