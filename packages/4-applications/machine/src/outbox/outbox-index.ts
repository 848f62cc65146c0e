import { invariant } from '@flotilla/errors';
import type { KvStore } from '@flotilla/kv';
import {
  FAILED_PREFIX,
  intactOutboxItem,
  MAILBOX,
  type StoredOutboxItem,
  OUTBOX_PREFIX,
  RECEIPT_PREFIX,
} from '@flotilla/machine-format/internal';
import { COPY_MARKS, keyspacePrefix } from '@flotilla/protocol/internal';
import type { Runtime } from '@flotilla/runtime';
import { headOfHold } from '../instance/import-hold.js';
import { machineOfStored, STORED_PREFIX } from '../instance/instance-address.js';
import type { StoreIndex } from '../replica/store-indexes.js';
import { KeptTimerIndex } from '../timers/kept-timer-index.js';
import { FairQueue } from './fair-queue.js';
import { ownerOfItem } from './mailbox-keys.js';
import { EFFECT_PREFIX } from './outgoing.js';
import { awaitsResumption } from './paused-work.js';

/** The queues of a pool that run at a time, unless its effects have a `concurrency`. See `FairQueue`. */
const RUNNING_MAX = 64;
const STORED_MARKS = keyspacePrefix(0) + COPY_MARKS;

/** Keys of a mailbox that are worked off together: one effect, the messages to one receiver, or all receipts. */
export interface WorkQueue {
  readonly kind: 'effect' | 'message' | 'receipt';
  readonly machine: string;
  /** The key of the instance's head in the store. */
  readonly owner: string;
  /** Begins the suffixes of its keys. */
  readonly prefix: string;
  /** Its keys in the store. */
  readonly keys: Set<string>;
  readonly pool: Pool;
  isParked: boolean;
  /** When it last joined the waiting line of its pool, by the monotonic clock. */
  readyAt: number;
}

type QueueName = Pick<WorkQueue, 'kind' | 'machine' | 'owner' | 'prefix'>;

/**
 * The queues of one kind and one machine. They share a limit, so a slow service holds up no other machine. The effects
 * of a name with a `concurrency` have a pool of their own.
 */
export interface Pool extends Pick<WorkQueue, 'kind' | 'machine'> {
  /** Each queue is ready, parked, paused, or has been taken by the keeper. */
  readonly ready: FairQueue<WorkQueue>;
  readonly parked: Set<WorkQueue>;
  /** See `OutboxIndex.isPaused`. */
  readonly paused: Set<WorkQueue>;
  /** The taken queues that still wait, because other effects use up their `concurrency`. */
  readonly awaitingSlot: Set<WorkQueue>;
  /** The keys of all its queues. */
  size: number;
}

interface IndexParts {
  readonly runtime: Runtime;
  /** Whether any machine or database of this member has an effect. */
  readonly hasEffects: boolean;
  /** Hears that an import holds an instance with effects or messages. */
  readonly onHold: (owner: string) => void;
}

/** The mailboxes of one store. Each replica has it ready for when it leads. */
export class OutboxIndex implements StoreIndex {
  readonly store: KvStore;
  readonly group: number;
  /** The taken queues in which an item was rewritten, or whose effect has ended. The keeper empties the set. */
  readonly changed: Set<WorkQueue> = new Set();
  /** By machine, the keys of the work that has failed for good, and waits for an operator. */
  readonly failed: Map<string, Set<string>> = new Map();
  readonly keptTimers: KeptTimerIndex = new KeptTimerIndex();
  readonly #parts: IndexParts;
  readonly #pools = new Map<string, Pool>();
  readonly #queues = new Map<string, WorkQueue>();
  /** The effects and messages of each instance that has any. */
  readonly #counts = new Map<string, number>();
  /** The queues that wait for the end of an import, by their owner. */
  readonly #held = new Map<string, Set<WorkQueue>>();
  /** Up to where the store's history has been read. */
  #position: number;

  constructor(store: KvStore, group: number, parts: IndexParts) {
    this.#parts = parts;
    this.store = store;
    this.group = group;
    this.#position = store.history.end;
  }

  get pools(): Iterable<Pool> {
    return this.#pools.values();
  }

  get isEmpty(): boolean {
    return this.#queues.size === 0;
  }

  /** Whether all that it has waits for an operator. */
  get isIdle(): boolean {
    return [...this.pools].every((pool) => pool.size === pool.parked.size + pausedItemsOf(pool));
  }

  countOf(owner: string): number {
    return this.#counts.get(owner) ?? 0;
  }

  load(key: string): void {
    this.#note(key, true);
  }

  catchUp(): void {
    const { history } = this.store;
    let hasLostMarks = false;
    for (; this.#position < history.end; this.#position++) {
      const { key, deleted } = history.at(this.#position);
      this.#note(key, !deleted);
      hasLostMarks ||= deleted && key.startsWith(STORED_MARKS);
      const held = headOfHold(key);
      if (held === undefined) continue;
      if (deleted) this.#endHold(held);
      else if (this.#counts.has(held)) this.#parts.onHold(held);
    }
    if (hasLostMarks) this.#resume();
  }

  /** Whether a queue waits until somebody resumes the effects of copies. */
  isPaused(queue: WorkQueue): boolean {
    return awaitsResumption(this.store, queue, this.#parts.hasEffects);
  }

  #resume(): void {
    for (const { paused } of this.pools) {
      for (const queue of paused) if (!this.isPaused(queue) && paused.delete(queue)) this.putBack(queue);
    }
  }

  /** A taken queue counts as changed once an import lets go of its instance. */
  awaitImport(queue: WorkQueue): void {
    this.#held.set(queue.owner, (this.#held.get(queue.owner) ?? new Set<WorkQueue>()).add(queue));
  }

  #endHold(owner: string): void {
    for (const queue of this.#held.get(owner) ?? []) this.changed.add(queue);
    this.#held.delete(owner);
  }

  /** Ends the work on a queue that was taken out of `ready`. */
  putBack(queue: WorkQueue): void {
    const name = queue.owner + queue.prefix;
    invariant(this.#queues.get(name) === queue, () => `the queue ${name} was put back after its end`);
    this.changed.delete(queue);
    queue.readyAt = this.#parts.runtime.now();
    if (queue.keys.size === 0) this.#queues.delete(name);
    else if (queue.isParked) queue.pool.parked.add(queue);
    else queue.pool[this.isPaused(queue) ? 'paused' : 'ready'].add(queue);
  }

  #note(key: string, exists: boolean): void {
    const found = queueNameOf(key);
    if (found === undefined) return;
    if (found.kind === 'failed') return this.#noteFailed(found.machine, key, exists);
    const known = this.#queues.get(found.owner + found.prefix);
    const existed = known?.keys.has(key) ?? false;
    if (!existed && !exists) return;
    const effect = exists && found.kind === 'effect' ? intactOutboxItem(this.store.latest(key)?.value) : undefined;
    const queue = known ?? this.#newQueue(found, effect);
    queue.isParked = effect?.parked === true;
    if (existed !== exists) this.#count(queue, key, exists);
    if (known === undefined) return this.putBack(queue);
    if (existed !== exists && queue.keys.size > 0) return;
    // A queue that is being worked on stays until `putBack`, so that it never runs twice at a time.
    const { ready, parked, paused } = queue.pool;
    if (ready.delete(queue) || parked.delete(queue) || paused.delete(queue)) this.putBack(queue);
    else if (exists || queue.kind === 'effect') this.changed.add(queue);
  }

  #noteFailed(machine: string, key: string, exists: boolean): void {
    this.keptTimers.note(machine, key, exists ? this.store.latest(key)?.value : undefined);
    const keys = this.failed.get(machine) ?? new Set();
    if (exists) this.failed.set(machine, keys.add(key));
    else if (keys.delete(key) && keys.size === 0) this.failed.delete(machine);
  }

  #count({ kind, owner, keys, pool }: WorkQueue, key: string, exists: boolean): void {
    if (exists) keys.add(key);
    else keys.delete(key);
    pool.size += exists ? 1 : -1;
    invariant(pool.size >= keys.size, () => `a pool of ${pool.size} keys has a queue of ${keys.size}`);
    if (kind !== 'effect' && kind !== 'message') return;
    const count = this.countOf(owner) + (exists ? 1 : -1);
    invariant(count >= keys.size, () => `the instance ${owner} has ${count} items, and a queue of ${keys.size}`);
    if (count > 0) this.#counts.set(owner, count);
    else this.#counts.delete(owner);
  }

  #newQueue(found: QueueName, effect: StoredOutboxItem | undefined): WorkQueue {
    const queue = { ...found, keys: new Set<string>(), pool: this.#poolOf(found, effect), isParked: false, readyAt: 0 };
    this.#queues.set(found.owner + found.prefix, queue);
    return queue;
  }

  #poolOf({ kind, machine }: QueueName, effect: StoredOutboxItem | undefined): Pool {
    const limit = typeof effect?.concurrency === 'number' ? effect.concurrency : undefined;
    const name = limit === undefined ? `${kind} ${machine}` : `${kind} ${machine} ${limit} ${effect?.name}`;
    let pool = this.#pools.get(name);
    if (pool === undefined) {
      const ready = new FairQueue<WorkQueue>(limit ?? RUNNING_MAX, ({ owner }) => owner);
      pool = { kind, machine, ready, parked: new Set(), paused: new Set(), awaitingSlot: new Set(), size: 0 };
      this.#pools.set(name, pool);
    }
    return pool;
  }
}

export function pausedItemsOf({ paused }: Pool): number {
  return [...paused].reduce((sum, { keys }) => sum + keys.size, 0);
}

function queueNameOf(key: string): QueueName | { readonly kind: 'failed'; readonly machine: string } | undefined {
  const mark = key.startsWith(STORED_PREFIX) ? key.indexOf('{') - 1 : -1;
  if (key[mark] !== MAILBOX) return undefined;
  const { head: owner, suffix } = ownerOfItem(key);
  const machine = machineOfStored(owner);
  if (machine === undefined) return undefined;
  if (suffix.startsWith(EFFECT_PREFIX)) return { kind: 'effect', machine, owner, prefix: suffix };
  if (suffix.startsWith(FAILED_PREFIX)) return { kind: 'failed', machine };
  if (suffix.startsWith(RECEIPT_PREFIX)) return { kind: 'receipt', machine, owner, prefix: RECEIPT_PREFIX };
  if (!suffix.startsWith(OUTBOX_PREFIX)) return undefined;
  return { kind: 'message', machine, owner, prefix: suffix.slice(0, suffix.lastIndexOf('/') + 1) };
}
