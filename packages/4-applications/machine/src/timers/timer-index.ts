import type { KvStore } from '@flotilla/kv';
import { BATCH_CALLS_MAX, type Call } from '@flotilla/protocol/internal';
import { decodeTimer, timeOfTimer, TIMER_PREFIX } from '@flotilla/machine-format/internal';
import { Heap } from '@flotilla/runtime/internal';
import { headOfHold } from '../instance/import-hold.js';
import { STORED_PREFIX } from '../instance/instance-address.js';
import type { StoreIndex } from '../replica/store-indexes.js';
import { isHeadKey } from '../replica/stored-keys.js';
import type { Wait } from './timer-waits.js';

/** A batch of due timers ends with this many bytes, since each may carry the large result of an effect. */
const DUE_BYTES = 1_048_576;

/** The time of a timer that is due by every clock, however wrong. */
export const AT_ONCE = 0;

/** An instance that has timers. */
interface Item {
  /** The key of its head in the store. */
  readonly key: string;
  readonly atMs: number;
  slot: number;
}

interface Waiting {
  readonly reason: string;
  readonly since: number;
}

/** The ids of an instance's stored timers, the earliest first. A write ends the walk. */
export function* storedTimers(store: KvStore, key: string): Generator<string, void, undefined> {
  const prefix = key + TIMER_PREFIX;
  for (const [each] of store.ascending(prefix, 'live')) {
    if (!each.startsWith(prefix)) return;
    yield each.slice(prefix.length);
  }
}

/** The first timers of an instance that are due at a time, by id. @throws {FlotillaError} MalformedFrame */
export function dueTimers(store: KvStore, key: string, untilMs: number): ReadonlyMap<string, Call> {
  const due = new Map<string, Call>();
  let bytes = 0;
  for (const id of storedTimers(store, key)) {
    if (timeOfTimer(id) > untilMs || due.size === BATCH_CALLS_MAX || bytes >= DUE_BYTES) break;
    const timer = store.latest(key + TIMER_PREFIX + id)?.value as Uint8Array;
    bytes += timer.length;
    due.set(id, decodeTimer(timer));
  }
  return due;
}

/** The instances of one store, by the time of their first timer. Each replica has it ready for when it leads. */
export class TimerIndex implements StoreIndex {
  readonly store: KvStore;
  readonly #heap = new Heap<Item>((one, other) => one.atMs < other.atMs);
  readonly #items = new Map<string, Item>();
  /** The instances whose timers are being run. */
  readonly #taken = new Set<string>();
  /** The instances whose first timer could not run, in the order in which they began to wait. */
  readonly #waiting: Readonly<Record<Wait['for'], Map<string, Waiting>>> = {
    room: new Map(),
    code: new Map(),
    fault: new Map(),
    import: new Map(),
  };
  /** Up to where the store's history has been read. */
  #position: number;
  #loadedHead = '';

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

  load(key: string): void {
    const head = headOfTimer(key);
    if (head !== undefined && head !== this.#loadedHead) this.#refresh((this.#loadedHead = head));
  }

  /** It sees all writes, also the removal of an instance by a client. */
  catchUp(): void {
    const { history } = this.store;
    for (let last = ''; this.#position < history.end; this.#position++) {
      const { key, deleted } = history.at(this.#position);
      const head = deleted && isHeadKey(key) ? key : (headOfTimer(key) ?? (deleted ? headOfHold(key) : undefined));
      if (head !== undefined && head !== last) this.#refresh((last = head));
    }
  }

  /** Takes the first instance out, until `putBack` or `wait`. */
  take(): string {
    const { key } = this.#heap.pop() as Item;
    this.#items.delete(key);
    this.#taken.add(key);
    return key;
  }

  putBack(key: string): void {
    this.#taken.delete(key);
    this.#refresh(key);
  }

  /**
   * The instance is due again after `resume`, when its timers change, or when an import lets go of it.
   *
   * @param now By the monotonic clock
   */
  wait(key: string, wait: Wait, now: number): void {
    this.#taken.delete(key);
    this.#waiting[wait.for].set(key, { reason: wait.reason, since: now });
  }

  /** Ends the waits of one kind that began until a time of the monotonic clock. */
  resume(kind: Wait['for'], until: number): void {
    for (const [key, { since }] of this.#waiting[kind]) {
      if (since > until) break;
      this.#refresh(key);
    }
  }

  /** The instances that may have timers that are due at a time, each with the reason of its wait, if it has one. */
  candidatesDueAt(untilMs: number): (readonly [key: string, reason?: string])[] {
    const due = this.firstMs > untilMs ? [] : [...this.#items.values()].filter(({ atMs }) => atMs <= untilMs);
    const waiting = Object.values(this.#waiting).flatMap((each) => [...each]);
    return [
      ...waiting.map(([key, { reason }]) => [key, reason] as const),
      ...[...this.#taken, ...due.map(({ key }) => key)].map((key) => [key] as const),
    ];
  }

  #refresh(key: string): void {
    if (this.#taken.has(key)) return;
    for (const each of Object.values(this.#waiting)) each.delete(key);
    const known = this.#items.get(key);
    if (known !== undefined) this.#heap.remove(known);
    const [first] = storedTimers(this.store, key);
    if (first === undefined) return void this.#items.delete(key);
    // The timers that a removal has left are due at once, so that the leader deletes them.
    const item = { key, atMs: this.store.latest(key) === undefined ? 0 : timeOfTimer(first), slot: -1 };
    this.#items.set(key, item);
    this.#heap.push(item);
  }
}

/** The key of the instance's head, if a key of a store is that of a timer. */
function headOfTimer(key: string): string | undefined {
  const headEnd = key.startsWith(STORED_PREFIX) ? key.indexOf(`}${TIMER_PREFIX}`) + 1 : 0;
  return headEnd > 0 ? key.slice(0, headEnd) : undefined;
}
