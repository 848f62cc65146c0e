import type { KvStore } from '@flotilla/kv';
import { MAILBOX, OUTBOX_PREFIX, RECEIPT_PREFIX, type Steps } from '@flotilla/machine-format/internal';
import { machineOfStored, STORED_PREFIX } from '../instance/instance-address.js';
import type { StoreIndex } from '../replica/store-indexes.js';
import { visitKeys } from '../replica/stored-keys.js';
import { EFFECT_PREFIX } from './outgoing.js';

/** Keys of a mailbox that are worked off together: one effect, the messages to one receiver, or all receipts. */
export interface Lane {
  readonly kind: 'effect' | 'message' | 'receipt';
  readonly machine: string;
  /** The key of the instance's head in the store. */
  readonly owner: string;
  /** Begins the suffixes of its keys. */
  readonly prefix: string;
  /** Its keys in the store. */
  readonly keys: Set<string>;
}

/** The lanes of one kind and one machine. They share a limit, so a slow service holds up no other machine. */
export interface Pool extends Pick<Lane, 'kind' | 'machine'> {
  /** The lanes that nobody works on, the oldest first. */
  readonly ready: Set<Lane>;
  running: number;
  /** The keys of all its lanes. */
  size: number;
}

/** The mailboxes of one store. Each replica has it ready for when it leads. */
export class OutboxIndex implements StoreIndex {
  readonly store: KvStore;
  readonly group: number;
  readonly #pools = new Map<string, Pool>();
  readonly #lanes = new Map<string, Lane>();
  /** The effects and messages of each instance that has any. */
  readonly #counts = new Map<string, number>();
  /** Up to where the store's history has been read. */
  #position: number;

  constructor(store: KvStore, group: number) {
    this.store = store;
    this.group = group;
    this.#position = store.history.end;
  }

  get pools(): Iterable<Pool> {
    return this.#pools.values();
  }

  get isEmpty(): boolean {
    return this.#lanes.size === 0;
  }

  countOf(owner: string): number {
    return this.#counts.get(owner) ?? 0;
  }

  load(): Steps {
    return visitKeys(this.store, (key) => this.#note(key, true));
  }

  catchUp(): void {
    const { history } = this.store;
    for (; this.#position < history.end; this.#position++) {
      const { key, deleted } = history.at(this.#position);
      this.#note(key, !deleted);
    }
  }

  /** Ends the work on a lane that was taken out of `ready`. */
  putBack(lane: Lane): void {
    if (lane.keys.size > 0) this.#poolOf(lane).ready.add(lane);
    else this.#lanes.delete(lane.owner + lane.prefix);
  }

  #note(key: string, exists: boolean): void {
    const found = laneOf(key);
    if (found === undefined) return;
    const name = found.owner + found.prefix;
    const pool = this.#poolOf(found);
    let lane = this.#lanes.get(name);
    if ((lane?.keys.has(key) ?? false) === exists) return;
    if (lane === undefined) {
      this.#lanes.set(name, (lane = { ...found, keys: new Set() }));
      pool.ready.add(lane);
    }
    if (exists) lane.keys.add(key);
    else lane.keys.delete(key);
    // A lane that is being worked on stays until `putBack`, so that it never runs twice at a time.
    if (lane.keys.size === 0 && pool.ready.delete(lane)) this.#lanes.delete(name);
    pool.size += exists ? 1 : -1;
    if (lane.kind === 'receipt') return;
    const count = this.countOf(lane.owner) + (exists ? 1 : -1);
    if (count > 0) this.#counts.set(lane.owner, count);
    else this.#counts.delete(lane.owner);
  }

  #poolOf({ kind, machine }: Pick<Lane, 'kind' | 'machine'>): Pool {
    const name = `${kind} ${machine}`;
    const pool = this.#pools.get(name) ?? { kind, machine, ready: new Set(), running: 0, size: 0 };
    this.#pools.set(name, pool);
    return pool;
  }
}

function laneOf(key: string): Omit<Lane, 'keys'> | undefined {
  const mark = key.startsWith(STORED_PREFIX) ? key.indexOf('{') - 1 : -1;
  if (key[mark] !== MAILBOX) return undefined;
  const headEnd = key.indexOf('}') + 1;
  const owner = key.slice(0, mark) + key.slice(mark + 1, headEnd);
  const suffix = MAILBOX + key.slice(headEnd);
  const machine = machineOfStored(owner);
  if (machine === undefined) return undefined;
  if (suffix.startsWith(EFFECT_PREFIX)) return { kind: 'effect', machine, owner, prefix: suffix };
  if (suffix.startsWith(RECEIPT_PREFIX)) return { kind: 'receipt', machine, owner, prefix: RECEIPT_PREFIX };
  if (!suffix.startsWith(OUTBOX_PREFIX)) return undefined;
  return { kind: 'message', machine, owner, prefix: suffix.slice(0, suffix.lastIndexOf('/') + 1) };
}
