import { type ClusterNode, stopReplica } from '@flotilla/cluster/internal';
import { invariant, InvariantViolation, notReady } from '@flotilla/errors/internal';
import type { KvGroups, KvStore } from '@flotilla/kv';
import { keyWithSuffix } from '@flotilla/machine-format/internal';
import { type Backoff, backoffMs, type Runtime, type Timer } from '@flotilla/runtime/internal';
import { HELD_REASON, isHeld } from '../instance/import-hold.js';
import { addressOfStored, type InstanceAddress } from '../instance/instance-address.js';
import type { Leadership } from '../leader/leadership.js';
import type { KeyWalks } from '../replica/key-walks.js';
import { StoreIndexes } from '../replica/store-indexes.js';
import { hasRoomForFailedTimer } from '../timers/kept-timer-index.js';
import { waitAfter } from '../timers/timer-waits.js';
import { type WorkQueue, OutboxIndex, type Pool } from './outbox-index.js';

/** The pauses of a queue that cannot go on. */
const BLOCKED: Backoff = { firstMs: 100, maxMs: 5_000 };
/** Receipts are collected for this long, and then dropped together (ms). */
const RECEIPTS_MS = 2_000;
/** The end of the import cuts it short. */
const HELD: Pause = { reason: HELD_REASON, ms: 3_600_000 };

/** An instance, on the leader of its group. */
export interface StoredInstance {
  readonly group: number;
  readonly store: KvStore;
  readonly address: InstanceAddress;
}

/** The committed value of one of the instance's keys. */
export function valueAt({ store, address }: StoredInstance, suffix: string): Uint8Array | undefined {
  return store.latest(keyWithSuffix(address.stored, suffix))?.value;
}

/** The work on a queue. */
export interface Turn extends StoredInstance {
  readonly queue: WorkQueue;
  /** Aborts when this member stops leading the instance, or the queue has no keys left. */
  readonly signal: AbortSignal;
  /** Tells operators why the turn takes long. */
  readonly troubled: (reason: string) => void;
}

/** Why a queue cannot go on now. As in a `Wait`, the reason has nothing of a state. */
export interface Pause {
  readonly reason: string;
  /** Default: it grows with each pause in a row. */
  readonly ms?: number;
}

/** A queue that has been taken out of its pool: it runs, or pauses. */
interface Taken {
  readonly index: OutboxIndex;
  readonly end: AbortController;
  alarm?: Timer;
}

/** Since when a queue has not got on, by the monotonic clock. */
export interface Trouble {
  readonly since: number;
  readonly reason: string;
  readonly pauses: number;
}

interface KeeperParts {
  readonly node: ClusterNode;
  readonly groups: KvGroups;
  readonly runtime: Runtime;
  readonly walks: KeyWalks;
  readonly leadership: Leadership;
  readonly mayStartEffects: () => boolean;
  /** For these two, see `OutboxIndex`. */
  readonly hasEffects: boolean;
  readonly onHold: (owner: string) => void;
  readonly work: Readonly<Record<WorkQueue['kind'], (turn: Turn) => Promise<Pause | undefined>>>;
}

/**
 * Starts the effects and messages of the groups that this node leads. That each is recorded once does not depend on
 * it: the entry with the record also deletes the item, and applies only if that exists.
 */
export class OutboxKeeper {
  readonly #parts: KeeperParts;
  readonly #indexes: StoreIndexes<OutboxIndex>;
  readonly #taken = new Map<WorkQueue, Taken>();
  readonly #troubles = new Map<WorkQueue, Trouble>();
  /** The term for which a store is known to have all earlier entries, or is being asked. */
  readonly #current = new WeakMap<OutboxIndex, { readonly term: number; isKnown: boolean }>();
  readonly #due = new Set<OutboxIndex>();
  #open: ReadonlyMap<number, OutboxIndex> = new Map();

  constructor(parts: KeeperParts) {
    this.#parts = parts;
    this.#indexes = new StoreIndexes(
      parts,
      (store, group) => new OutboxIndex(store, group, parts),
      (index) => this.#wake(index),
    );
  }

  /** Whether no replica here has an effect, a message or a receipt to work on. */
  get isIdle(): boolean {
    return [...this.#indexes].every(([, index]) => index.isIdle);
  }

  get hasEffects(): boolean {
    return this.#parts.hasEffects;
  }

  get troubles(): ReadonlyMap<WorkQueue, Trouble> {
    return this.#troubles;
  }

  /** Those of the groups that this node leads. */
  ledIndexes(): OutboxIndex[] {
    return [...this.#indexes].flatMap(([group, index]) => (this.#parts.leadership.leads(group) ? [index] : []));
  }

  ledPools(): Pool[] {
    return this.ledIndexes().flatMap(({ pools }) => [...pools]);
  }

  /** The mailboxes that have failed work, in the groups that this node leads. */
  ledWithFailedWork(): OutboxIndex[] {
    return [...this.#open.values()].filter(
      ({ group, failed }) => failed.size > 0 && this.#parts.leadership.leads(group),
    );
  }

  hasRoomForFailedTimer(machine: string, name: string): boolean {
    const indexes = Array.from(this.#open.values(), ({ keptTimers }) => keptTimers);
    return hasRoomForFailedTimer(indexes, this.#parts.groups.quota.lowestLimit, { machine, name });
  }

  /** The committed effects and messages of an instance. */
  countOf(group: number, { stored }: InstanceAddress): number {
    return this.#open.get(group)?.countOf(stored) ?? 0;
  }

  /** Call it several times a second: groups come and go, and leaders change. */
  check(): void {
    this.#indexes.refresh();
    this.#open = new Map(this.#indexes);
    const busy = [...this.#open.values()].filter(({ isEmpty }) => !isEmpty);
    const led = new Set(busy.filter(({ group }) => this.#parts.leadership.leads(group)));
    for (const [queue, taken] of this.#taken)
      if (!led.has(taken.index) || queue.keys.size === 0) this.#end(queue, taken);
    const pools = new Set([...led].flatMap((index) => [...index.pools]));
    for (const queue of this.#troubles.keys())
      if (queue.keys.size === 0 || !pools.has(queue.pool)) this.#troubles.delete(queue);
    for (const index of led) this.#startAll(index);
  }

  stop(): void {
    this.#indexes.stop();
    this.#open = new Map();
    for (const [queue, taken] of this.#taken) this.#end(queue, taken);
  }

  /** User code must not run while entries are applied. */
  #wake(index: OutboxIndex): void {
    if (index.isEmpty || this.#due.has(index)) return;
    this.#due.add(index);
    this.#parts.runtime.nextTurn(() => {
      this.#due.delete(index);
      if (this.#open.get(index.group) === index && this.#parts.leadership.leads(index.group)) this.#startAll(index);
    });
  }

  #startAll(index: OutboxIndex): void {
    for (const queue of index.changed) {
      const taken = this.#taken.get(queue);
      if (taken !== undefined && queue.keys.size === 0) this.#end(queue, taken);
      // An operator may have retried or dropped the item, so its pause ends. The next turn finds out.
      else if (taken?.alarm !== undefined) this.#release(queue, taken);
    }
    index.changed.clear();
    if (!this.#isCurrent(index)) return;
    for (const pool of index.pools) {
      while (pool.kind !== 'effect' || this.#parts.mayStartEffects()) {
        const queue = pool.ready.take();
        if (queue === undefined) break;
        void this.#run(index, queue);
      }
    }
  }

  /** A new leader may still be replaying its log, and would run effects that have long been recorded. */
  #isCurrent(index: OutboxIndex): boolean {
    const { node } = this.#parts;
    const { term } = node.groupStatus(index.group);
    const known = this.#current.get(index);
    if (known?.term === term) return known.isKnown;
    const asked = { term, isKnown: false };
    this.#current.set(index, asked);
    node.readIndex(index.group).then(
      () => ((asked.isKnown = true), this.#wake(index)),
      () => this.#current.delete(index),
    );
    return false;
  }

  async #run(index: OutboxIndex, queue: WorkQueue): Promise<void> {
    const { node, runtime, work } = this.#parts;
    const taken: Taken = { index, end: new AbortController() };
    const { signal } = taken.end;
    const troubled = (reason: string): void => {
      const { since = runtime.now(), pauses = 0 } = this.#troubles.get(queue) ?? {};
      if (!signal.aborted) this.#troubles.set(queue, { since, reason, pauses: pauses + 1 });
    };
    let pause: Pause | undefined;
    try {
      invariant(!this.#taken.has(queue), () => `the queue ${queue.owner}${queue.prefix} runs twice at a time`);
      this.#taken.set(queue, taken);
      const { group, store } = index;
      const turn = { group, store, address: addressOfStored(queue.owner), queue, signal, troubled };
      // An import may have marked the instance since the queue became ready. It is then put back as paused.
      if (!index.isPaused(queue)) pause = isHeld(store, queue.owner) ? HELD : await work[queue.kind](turn);
      if (pause === HELD) index.awaitImport(queue);
      // A split takes keys without telling the index, and until the next check their queues would spin.
      const [first] = queue.keys;
      if (first !== undefined && store.latest(first) === undefined) pause ??= { reason: 'the group was split' };
    } catch (error) {
      if (error instanceof InvariantViolation) stopReplica(node, index.group, error);
      pause = waitAfter(error);
    }
    queue.pool.ready.finish(queue);
    this.#wake(index);
    if (signal.aborted) return;
    if (pause === undefined) this.#troubles.delete(queue);
    else troubled(pause.reason);
    const usualMs = pause && backoffMs(BLOCKED, this.#troubles.get(queue)?.pauses ?? 1);
    const pauseMs = pause?.ms ?? (queue.kind === 'receipt' ? Math.max(RECEIPTS_MS, usualMs ?? 0) : usualMs);
    if (pauseMs === undefined) this.#release(queue, taken);
    else taken.alarm = runtime.setTimer(Math.ceil(pauseMs), () => this.#release(queue, taken));
  }

  #release(queue: WorkQueue, { index, alarm }: Taken): void {
    alarm?.cancel();
    this.#taken.delete(queue);
    if (queue.keys.size === 0) this.#troubles.delete(queue);
    index.putBack(queue);
    this.#wake(index);
  }

  #end(queue: WorkQueue, taken: Taken): void {
    this.#troubles.delete(queue);
    this.#release(queue, taken);
    taken.end.abort(notReady('this member no longer runs the effects and messages of the instance'));
  }
}
