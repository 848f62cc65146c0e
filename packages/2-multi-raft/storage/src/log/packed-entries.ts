import { invariant } from '@flotilla/errors';
import type { Entry, EntryType } from '@flotilla/raft-core';

const BLOCK_BYTES_MAX = 65_536;
/** A buffer is kept if the entries use at least this many of its bytes, and this part of it. */
const KEPT_BYTES_MIN = BLOCK_BYTES_MAX / 8;
const KEPT_SHARE_MIN = 1 / 4;
const NO_BLOCK = new Uint8Array(0);

/** A longer array would be copied too often while it grows. */
const RUN_SPANS_MAX = 2_048;

/** Consecutive entries of one term and type whose data is in one buffer. Only the last run of a list grows. */
export interface Run {
  readonly index: number;
  readonly term: number;
  readonly type: EntryType;
  readonly buffer: ArrayBufferLike;
  /** For each entry, the offset of its data and then the length. */
  readonly spans: number[];
}

/**
 * Contiguous entries without an object for each, so that the garbage collector has no work with a long log. Reading
 * creates the objects. Their data are views, and never change. Positions count from 0, as in an array.
 */
export class PackedEntries {
  /** The first run may begin with dropped entries. */
  #runs: Run[] = [];
  #first = 0;
  #next = 0;
  #bytes = 0;
  /** Entries from this index on are still in the buffers that they arrived in. */
  #unsettled = 0;
  #block = NO_BLOCK;
  #filled = 0;

  get length(): number {
    return this.#next - this.#first;
  }

  /** Size of the data of all entries. */
  get bytes(): number {
    return this.#bytes;
  }

  /** A negative position counts from the end. */
  at(position: number): Entry | undefined {
    const from = position < 0 ? position + this.length : position;
    return from < 0 ? undefined : this.slice(from, from + 1)[0];
  }

  /** @param position Must exist. */
  termAt(position: number): number {
    return this.#runOf(this.#first + position).term;
  }

  /** Size of an entry's data. @param position Must exist. */
  bytesAt(position: number): number {
    const { index, spans } = this.#runOf(this.#first + position);
    return spans[2 * (this.#first + position - index) + 1] as number;
  }

  /**
   * The entries in [from, to). Ends after the one that exceeds `bytesMax`, where each counts one byte more than its
   * data.
   */
  slice(from: number = 0, to: number = this.length, bytesMax: number = Infinity): Entry[] {
    const entries: Entry[] = [];
    const end = Math.min(this.#next, this.#first + to);
    for (let index = this.#first + from, bytes = 0; index < end && bytes <= bytesMax;) {
      const { index: first, term, type, buffer, spans } = this.#runOf(index);
      for (let at = 2 * (index - first); at < spans.length && index < end && bytes <= bytesMax; at += 2) {
        const length = spans[at + 1] as number;
        entries.push({ term, index: index++, type, data: new Uint8Array(buffer, spans[at], length) });
        bytes += length + 1;
      }
    }
    return entries;
  }

  /** Takes over a run that follows the last entry. Its buffer is kept at least until `settle`. */
  borrow(run: Run): void {
    const { index, buffer, spans } = run;
    this.#continueAt(index);
    const last = this.#runWithRoom(run, buffer, spans.length);
    if (last === undefined) this.#runs.push(run);
    else last.spans.push(...spans);
    this.#next += spans.length / 2;
    this.#bytes += this.#bytesIn(index, this.#next);
  }

  /**
   * Releases borrowed buffers that are small or mostly hold other data, such as the frames of many groups. The entries
   * are copied into blocks. A log is truncated at its front, so the blocks are freed in order.
   */
  settle(): void {
    const from = Math.max(this.#first, this.#unsettled);
    if (from < this.#next && this.#isWastefulFrom(from)) {
      const entries = this.slice(from - this.#first);
      this.truncate(from - this.#first);
      this.#copy(entries);
    }
    this.#unsettled = this.#next;
  }

  /** Adds entries that follow the last one, and settles. */
  append(entries: readonly Entry[]): void {
    let bytes = 0;
    for (let at = 0; at < entries.length && bytes < KEPT_BYTES_MIN; at++) bytes += (entries[at] as Entry).data.length;
    if (bytes < KEPT_BYTES_MIN && this.#unsettled === this.#next) {
      this.#copy(entries);
      this.#unsettled = this.#next;
    } else {
      for (const entry of entries) this.#push(entry, entry.data.buffer, entry.data.byteOffset);
      this.settle();
    }
  }

  /** Keeps only the first `length` entries. */
  truncate(length: number): void {
    if (length >= this.length) return;
    const next = this.#first + length;
    this.#bytes -= this.#bytesIn(next, this.#next);
    this.#runs.length = length === 0 ? 0 : this.#placeOf(next - 1) + 1;
    this.#next = next;
    this.#ownLastRun();
    this.#unsettled = Math.min(this.#unsettled, next);
  }

  /** Removes the first `count` entries. */
  drop(count: number): void {
    if (count >= this.length) return this.truncate(0);
    this.#bytes -= this.#bytesIn(this.#first, this.#first + count);
    this.#first += count;
    this.#runs.splice(0, this.#placeOf(this.#first));
  }

  /** An independent list that shares the data. */
  clone(): PackedEntries {
    const copy = new PackedEntries();
    copy.#runs = this.#runs.slice();
    copy.#first = this.#first;
    copy.#next = this.#next;
    copy.#bytes = this.#bytes;
    copy.#unsettled = this.#unsettled;
    copy.#ownLastRun();
    return copy;
  }

  /** Replaces the last run by a copy that ends with the last entry. The other runs may be shared with clones. */
  #ownLastRun(): void {
    const last = this.#runs.pop();
    if (last !== undefined) this.#runs.push({ ...last, spans: last.spans.slice(0, 2 * (this.#next - last.index)) });
  }

  #continueAt(index: number): void {
    if (this.length === 0) this.#first = this.#next = this.#unsettled = index;
    if (index !== this.#next) invariant(false, `expected entry ${this.#next}, got entry ${index}`);
  }

  /** The last run, if such entries can continue it. */
  #runWithRoom({ term, type }: Pick<Run, 'term' | 'type'>, buffer: ArrayBufferLike, spans: number): Run | undefined {
    const last = this.#runs.at(-1);
    const isAlike = last?.buffer === buffer && last.term === term && last.type === type;
    return isAlike && last.spans.length + spans <= RUN_SPANS_MAX ? last : undefined;
  }

  #push(entry: Entry, buffer: ArrayBufferLike, offset: number): void {
    const { term, index, type } = entry;
    const { length } = entry.data;
    this.#continueAt(index);
    const last = this.#runWithRoom(entry, buffer, 2);
    if (last === undefined) this.#runs.push({ index, term, type, buffer, spans: [offset, length] });
    else last.spans.push(offset, length);
    this.#next++;
    this.#bytes += length;
  }

  #copy(entries: readonly Entry[]): void {
    for (let at = 0; at < entries.length; at++) {
      const entry = entries[at] as Entry;
      const { length } = entry.data;
      if (length >= KEPT_BYTES_MIN) {
        this.#push(entry, new Uint8Array(entry.data).buffer, 0);
        continue;
      }
      if (this.#filled + length > this.#block.length) {
        this.#block = new Uint8Array(Math.min(BLOCK_BYTES_MAX, Math.max(2 * this.#block.length, 8 * length)));
        this.#filled = 0;
      }
      this.#block.set(entry.data, this.#filled);
      this.#push(entry, this.#block.buffer, this.#filled);
      this.#filled += length;
    }
  }

  #isWastefulFrom(index: number): boolean {
    const buffers = new Set(this.#runs.slice(this.#placeOf(index)).map(({ buffer }) => buffer));
    let needed = 0;
    for (const { byteLength } of buffers) needed += Math.max(KEPT_BYTES_MIN, KEPT_SHARE_MIN * byteLength);
    return this.#bytesIn(index, this.#next) < needed;
  }

  #bytesIn(first: number, next: number): number {
    let bytes = 0;
    for (let index = first; index < next;) {
      const { index: start, spans } = this.#runOf(index);
      for (let at = 2 * (index - start); at < spans.length && index < next; at += 2, index++) {
        bytes += spans[at + 1] as number;
      }
    }
    return bytes;
  }

  #runOf(index: number): Run {
    return this.#runs[this.#placeOf(index)] as Run;
  }

  /** The position of the run with this index. Most reads are in the last run, so the search tries it first. */
  #placeOf(index: number): number {
    let low = 0;
    let high = this.#runs.length - 1;
    for (let probe = high; low < high; probe = (low + high + 1) >> 1) {
      if ((this.#runs[probe] as Run).index <= index) low = probe;
      else high = probe - 1;
    }
    return low;
  }
}
