import { isObject } from '@flotilla/machine-format/internal';
import { ordinaryProperty, type OverlayHost, refusingTraps } from './overlay.js';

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
  /** The present values of the cells that were read, written or inserted. */
  readonly cells: Map<number, unknown> = new Map();
  runs: readonly Run[];
  length: number;
  readonly #host: OverlayHost;
  #nextCell: number;

  constructor(base: readonly unknown[], host: OverlayHost) {
    this.base = base;
    this.runs = [{ from: 0, to: base.length }];
    this.length = base.length;
    this.#host = host;
    // The gap keeps a run of the base from merging with an inserted one.
    this.#nextCell = base.length + 1;
  }

  get(index: number): unknown {
    const cell = this.#cellAt(index);
    if (this.cells.has(cell)) return this.cells.get(cell);
    const value = this.#host.handOut(this.base[cell]);
    if (isObject(value)) this.cells.set(cell, value);
    return value;
  }

  set(index: number, value: unknown): void {
    if (index < this.length) this.cells.set(this.#cellAt(index), value);
    else this.splice(index, 0, [value]);
  }

  /** Returns the removed items. The range must lie within the array. */
  splice(at: number, count: number, inserted: readonly unknown[]): unknown[] {
    const removed = Array.from({ length: count }, (_, offset) => this.get(at + offset));
    for (let offset = 0; offset < count; offset++) this.cells.delete(this.#cellAt(at + offset));
    const runs = this.#runsBetween(0, at);
    if (inserted.length > 0) {
      const from = runs.at(-1)?.to === this.#nextCell ? (runs.pop() as Run).from : this.#nextCell;
      for (const item of inserted) this.cells.set(this.#nextCell++, item);
      runs.push({ from, to: this.#nextCell });
    }
    this.runs = [...runs, ...this.#runsBetween(at + count, this.length)];
    this.length += inserted.length - count;
    if (this.runs.length > RUNS_MAX) this.#host.needPlainCopy();
    return removed;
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

/** Makes an overlay look like an array. One with holes or named fields needs a plain copy. */
export function arrayProxy(overlay: ItemsOverlay, host: OverlayHost): object {
  const methods = resizingMethods(overlay);
  const proxy: object = new Proxy<object>(overlay.base, {
    ...refusingTraps(host),
    get(_, name, receiver): unknown {
      if (name === 'length') return overlay.length;
      const index = indexOf(name);
      if (index < overlay.length) return overlay.get(index);
      return Object.hasOwn(methods, name) ? methods[name] : Reflect.get(Array.prototype, name, receiver);
    },
    has: (_, name) => indexOf(name) < overlay.length || name in Array.prototype,
    set(_, name, value: unknown, receiver) {
      const index = indexOf(name === 'length' ? String(value) : name);
      if (index > overlay.length || receiver !== proxy) host.needPlainCopy();
      if (name === 'length') overlay.splice(index, overlay.length - index, []);
      else overlay.set(index, value);
      return true;
    },
    ownKeys: () => [...Array.from({ length: overlay.length }, (_, index) => String(index)), 'length'],
    getOwnPropertyDescriptor(_, name) {
      if (name === 'length') return { value: overlay.length, writable: true };
      return indexOf(name) < overlay.length ? ordinaryProperty(overlay.get(indexOf(name))) : undefined;
    },
  });
  return proxy;
}

/** Infinity if the name is not an index. */
function indexOf(name: string | symbol): number {
  if (typeof name === 'symbol') return Infinity;
  const index = Number(name) >>> 0;
  return String(index) === name ? index : Infinity;
}

/** The built-in ones would move each later item through the proxy. */
function resizingMethods(overlay: ItemsOverlay): Readonly<Record<PropertyKey, unknown>> {
  const insert = (at: number, items: readonly unknown[]): number => {
    overlay.splice(at, 0, items);
    return overlay.length;
  };
  const remove = (at: number): unknown => (overlay.length === 0 ? undefined : overlay.splice(at, 1, [])[0]);
  return {
    push: (...items: unknown[]) => insert(overlay.length, items),
    unshift: (...items: unknown[]) => insert(0, items),
    pop: () => remove(overlay.length - 1),
    shift: () => remove(0),
    splice(...args: unknown[]) {
      const { length } = overlay;
      const [start = 0, count = args.length === 1 ? length : 0] = args.slice(0, 2).map(integerOf);
      const at = start < 0 ? Math.max(0, length + start) : Math.min(start, length);
      return overlay.splice(at, Math.min(Math.max(0, count), length - at), args.slice(2));
    },
  };
}

function integerOf(value: unknown): number {
  return Math.trunc(Number(value)) || 0;
}
