import type { KvStore } from '@flotilla/kv';
import { BATCH_CALLS_MAX, type Call } from '@flotilla/kv/internal/protocol';
import { decodeTimer, type Steps, timeOfTimer, TIMER_PREFIX } from '@flotilla/machine-format/internal';
import { Heap } from '@flotilla/runtime/internal';
import { STORED_PREFIX } from '../instance/instance-address.js';
import { visitHeads } from '../replica/stored-heads.js';

/** An instance that has timers. */
interface Item {
  /** The key of its head in the store. */
  readonly key: string;
  readonly atMs: number;
  slot: number;
}

/** The ids of an instance's stored timers, the earliest first. A write ends the walk. */
function* storedTimers(store: KvStore, key: string): Generator<string, void, undefined> {
  const prefix = key + TIMER_PREFIX;
  for (const [each] of store.ascending(prefix, 'live')) {
    if (!each.startsWith(prefix)) return;
    yield each.slice(prefix.length);
  }
}

/** The first timers of an instance that are due at a time, by id. @throws {FlotillaError} MalformedFrame */
export function dueTimers(store: KvStore, key: string, untilMs: number): ReadonlyMap<string, Call> {
  const due = new Map<string, Call>();
  for (const id of storedTimers(store, key)) {
    if (timeOfTimer(id) > untilMs || due.size === BATCH_CALLS_MAX) break;
    due.set(id, decodeTimer(store.latest(key + TIMER_PREFIX + id)?.value as Uint8Array));
  }
  return due;
}

/**
 * The instances of one store, by the time of their first timer. It follows from the keys, so snapshots do not contain
 * it, and each replica has it ready for when it leads.
 */
export class TimerIndex {
  readonly store: KvStore;
  readonly #heap = new Heap<Item>((one, other) => one.atMs < other.atMs);
  readonly #items = new Map<string, Item>();
  /** The instances whose timers are being run, and those whose first timer waits for room in the quota. */
  readonly #taken = new Set<string>();
  readonly #withoutRoom = new Set<string>();
  /** Up to where the store's history has been read. */
  #position: number;

  constructor(store: KvStore) {
    this.store = store;
    this.#position = store.history.end;
  }

  /** When the first instance is due, in ms since 1970; Infinity if there is none. */
  get firstMs(): number {
    return this.#heap.peek()?.atMs ?? Infinity;
  }

  get taken(): number {
    return this.#taken.size;
  }

  /** Finds the timers that the store had when this index was made. */
  load(): Steps {
    return visitHeads(this.store, ({ timers }, key) => timers > 0 && this.#refresh(key));
  }

  /** Call it after each batch of writes. It sees them all, also the removal of an instance by a client. */
  catchUp(): void {
    const { history } = this.store;
    for (let last = ''; this.#position < history.end; this.#position++) {
      const { key } = history.at(this.#position);
      const headEnd = key.startsWith(STORED_PREFIX) ? key.indexOf(`}${TIMER_PREFIX}`) + 1 : 0;
      if (headEnd > 0 && last !== key.slice(0, headEnd)) this.#refresh((last = key.slice(0, headEnd)));
    }
  }

  /** Takes the first instance out, until `putBack` or `waitForRoom`. */
  take(): string {
    const { key } = this.#heap.pop() as Item;
    this.#items.delete(key);
    this.#taken.add(key);
    return key;
  }

  putBack(key: string, notBeforeMs?: number): void {
    this.#taken.delete(key);
    this.#refresh(key, notBeforeMs);
  }

  /** The instance is due again with `roomIsBack`, or when its timers change. */
  waitForRoom(key: string): void {
    this.#taken.delete(key);
    this.#withoutRoom.add(key);
  }

  roomIsBack(): void {
    for (const key of this.#withoutRoom) this.#refresh(key);
  }

  #refresh(key: string, notBeforeMs: number = 0): void {
    if (this.#taken.has(key)) return;
    this.#withoutRoom.delete(key);
    const known = this.#items.get(key);
    if (known !== undefined) this.#heap.remove(known);
    const [first] = storedTimers(this.store, key);
    if (first === undefined) return void this.#items.delete(key);
    const item = { key, atMs: Math.max(timeOfTimer(first), notBeforeMs), slot: -1 };
    this.#items.set(key, item);
    this.#heap.push(item);
  }
}
