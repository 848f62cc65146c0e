import { isObject } from '@flotilla/machine-format/internal';
import type { OverlayHost } from './overlay.js';

/** The cells from `from` to below `to`. */
interface Run {
  readonly from: number;
  readonly to: number;
}

/** Each access searches the runs, so with more of them a plain copy is faster. */
const RUNS_MAX = 128;

/**
 * The changes to a large array, kept beside it as a piece table. Each item is in a cell. The cells of the base are
 * numbered by their index, and inserted ones get higher numbers. Invariant: the runs of the base stay in their order.
 */
export class ItemsOverlay {
  readonly base: readonly unknown[];
  /** The present values of the base's cells that were read or written. A scan fills it faster than a Map. */
  readonly cells: unknown[] = [];
  /** The numbers of those cells, since `cells` has holes. A cell that is removed becomes a hole again. */
  readonly touched: number[] = [];
  runs: readonly Run[];
  length: number;
  readonly #host: OverlayHost;
  /** The values of the inserted cells. */
  readonly #inserted: unknown[] = [];
  readonly #firstInserted: number;

  constructor(base: readonly unknown[], host: OverlayHost) {
    this.base = base;
    this.runs = [{ from: 0, to: base.length }];
    this.length = base.length;
    this.#host = host;
    // The gap keeps a run of the base from merging with an inserted one.
    this.#firstInserted = base.length + 1;
  }

  get(index: number): unknown {
    const cell = this.#cellAt(index);
    if (cell >= this.#firstInserted) return this.insertedAt(cell);
    if (cell in this.cells) return this.cells[cell];
    const value = this.#host.handOut(this.base[cell]);
    if (isObject(value)) this.#fill(cell, value);
    return value;
  }

  insertedAt(cell: number): unknown {
    return this.#inserted[cell - this.#firstInserted];
  }

  set(index: number, value: unknown): void {
    if (index < this.length) this.#fill(this.#cellAt(index), value);
    else this.splice(index, 0, [value]);
  }

  /** Returns the removed items. The range must lie within the array. */
  splice(at: number, count: number, inserted: readonly unknown[]): unknown[] {
    const removed = Array.from({ length: count }, (_, offset) => this.get(at + offset));
    for (let offset = 0; offset < count; offset++) this.#empty(this.#cellAt(at + offset));
    const runs = this.#runsBetween(0, at);
    if (inserted.length > 0) {
      const next = this.#firstInserted + this.#inserted.length;
      const from = runs.at(-1)?.to === next ? (runs.pop() as Run).from : next;
      for (const item of inserted) this.#inserted.push(item);
      runs.push({ from, to: next + inserted.length });
    }
    this.runs = [...runs, ...this.#runsBetween(at + count, this.length)];
    this.length += inserted.length - count;
    if (this.runs.length > RUNS_MAX) this.#host.needPlainCopy();
    return removed;
  }

  #fill(cell: number, value: unknown): void {
    if (cell >= this.#firstInserted) this.#inserted[cell - this.#firstInserted] = value;
    else {
      if (!(cell in this.cells)) this.touched.push(cell);
      this.cells[cell] = value;
    }
  }

  #empty(cell: number): void {
    if (cell >= this.#firstInserted) this.#fill(cell, undefined);
    else Reflect.deleteProperty(this.cells, cell);
  }

  #cellAt(index: number): number {
    let offset = index;
    for (const { from, to } of this.runs) {
      if (offset < to - from) return from + offset;
      offset -= to - from;
    }
    return -1;
  }

  #runsBetween(low: number, high: number): Run[] {
    const runs = [];
    let index = 0;
    for (const { from, to } of this.runs) {
      const run = { from: from + Math.max(0, low - index), to: Math.min(to, from + high - index) };
      if (run.from < run.to) runs.push(run);
      index += to - from;
    }
    return runs;
  }
}
