import type { ClusterNode } from '@flotilla/cluster';
import { notReady } from '@flotilla/errors/internal';
import type { KvGroups, KvStore } from '@flotilla/kv';
import { delay, type Runtime, type Timer } from '@flotilla/runtime';
import { type Backoff, backoffMs } from '@flotilla/runtime/internal';
import { addressOfStored, type InstanceAddress } from '../instance/instance-address.js';
import type { Leadership } from '../leader/leadership.js';
import type { JobQueues } from '../replica/job-queues.js';
import { StoreIndexes } from '../replica/store-indexes.js';
import { waitAfter } from '../timers/timer-waits.js';
import { type Lane, OutboxIndex, type Pool } from './outbox-index.js';

/** The effects of one machine that run at a time in a group. As many of its instances send, and drop receipts. */
const RUNNING_MAX = 64;
/** The pauses of a lane that cannot go on. */
const BLOCKED: Backoff = { firstMs: 100, maxMs: 5_000 };
/** Receipts are collected for this long, and then dropped together (ms). */
const RECEIPTS_MS = 2_000;

/** An instance, on the leader of its group. */
export interface Place {
  readonly group: number;
  readonly store: KvStore;
  readonly address: InstanceAddress;
}

/** The work on a lane. */
export interface Turn extends Place {
  readonly lane: Lane;
  /** Aborts when this member stops leading the instance. */
  readonly signal: AbortSignal;
  /** Tells operators why the turn takes long. */
  readonly troubled: (reason: string) => void;
}

/** Why a lane cannot go on now. As in a `Wait`, the reason has nothing of a state. */
export interface Pause {
  readonly reason: string;
  /** Default: it grows with each pause in a row. */
  readonly ms?: number;
}

/** A lane that has been taken out of its pool: it runs, or pauses. */
interface Taken {
  readonly index: OutboxIndex;
  readonly end: AbortController;
  alarm?: Timer;
}

/** Since when a lane has not got on, by the monotonic clock. */
export interface Trouble {
  readonly since: number;
  readonly reason: string;
  readonly pauses: number;
}

interface KeeperParts {
  readonly node: ClusterNode;
  readonly groups: KvGroups;
  readonly runtime: Runtime;
  readonly jobs: JobQueues;
  readonly leadership: Leadership;
  /** Whether entries may change mailboxes. It is asked only if there is work. */
  readonly mayRun: () => boolean;
  readonly work: Readonly<Record<Lane['kind'], (turn: Turn) => Promise<Pause | undefined>>>;
}

/**
 * Starts the effects and messages of the groups that this node leads. That each is recorded once does not depend on
 * it: the entry with the record also deletes the item, and applies only if that exists.
 */
export class OutboxKeeper {
  readonly #parts: KeeperParts;
  readonly #indexes: StoreIndexes<OutboxIndex>;
  readonly #taken = new Map<Lane, Taken>();
  readonly #troubles = new Map<Lane, Trouble>();
  /** The term for which a store is known to have all earlier entries, or is being asked. */
  readonly #current = new WeakMap<OutboxIndex, { readonly term: number; isKnown: boolean }>();
  readonly #due = new Set<OutboxIndex>();
  #open: ReadonlyMap<number, OutboxIndex> = new Map();
  #isDraining = false;

  constructor(parts: KeeperParts) {
    this.#parts = parts;
    this.#indexes = new StoreIndexes(
      parts,
      (store, group) => new OutboxIndex(store, group),
      (index) => this.#wake(index),
    );
  }

  /** Whether no replica here has an effect, a message or a receipt. */
  get isIdle(): boolean {
    return [...this.#indexes].every(([, index]) => index.isEmpty);
  }

  get troubles(): ReadonlyMap<Lane, Trouble> {
    return this.#troubles;
  }

  /** The pools of the groups that this node leads. */
  ledPools(): Pool[] {
    return [...this.#indexes].flatMap(([group, { pools }]) => (this.#parts.leadership.leads(group) ? [...pools] : []));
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
    for (const [lane, taken] of this.#taken) if (!led.has(taken.index) || lane.keys.size === 0) this.#end(lane, taken);
    for (const index of led) this.#startAll(index);
  }

  async drain(signal: AbortSignal): Promise<void> {
    this.#isDraining = true;
    const isRunning = (): boolean => this.ledPools().some(({ kind, running }) => kind === 'effect' && running > 0);
    while (isRunning() && !signal.aborted) await delay(this.#parts.runtime, 10);
  }

  stop(): void {
    this.#indexes.stop();
    this.#open = new Map();
    for (const [lane, taken] of this.#taken) this.#end(lane, taken);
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
    if (!this.#parts.mayRun() || !this.#isCurrent(index)) return;
    for (const pool of index.pools) {
      for (const lane of pool.ready) {
        if (pool.running >= RUNNING_MAX || (this.#isDraining && pool.kind === 'effect')) break;
        pool.ready.delete(lane);
        void this.#run(index, pool, lane);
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

  async #run(index: OutboxIndex, pool: Pool, lane: Lane): Promise<void> {
    const { runtime, work } = this.#parts;
    const taken: Taken = { index, end: new AbortController() };
    const { signal } = taken.end;
    const troubled = (reason: string): void => {
      const { since = runtime.now(), pauses = 0 } = this.#troubles.get(lane) ?? {};
      if (!signal.aborted) this.#troubles.set(lane, { since, reason, pauses: pauses + 1 });
    };
    this.#taken.set(lane, taken);
    pool.running++;
    let pause: Pause | undefined;
    try {
      const { group, store } = index;
      pause = await work[lane.kind]({ group, store, address: addressOfStored(lane.owner), lane, signal, troubled });
    } catch (error) {
      pause = waitAfter(error);
    }
    pool.running--;
    this.#wake(index);
    if (signal.aborted) return;
    if (pause === undefined) this.#troubles.delete(lane);
    else troubled(pause.reason);
    const usualMs = pause && backoffMs(BLOCKED, this.#troubles.get(lane)?.pauses ?? 1);
    const pauseMs = pause?.ms ?? (lane.kind === 'receipt' ? Math.max(RECEIPTS_MS, usualMs ?? 0) : usualMs);
    if (pauseMs === undefined) this.#release(lane, index);
    else taken.alarm = runtime.setTimer(pauseMs, () => this.#release(lane, index));
  }

  #release(lane: Lane, index: OutboxIndex): void {
    this.#taken.delete(lane);
    if (lane.keys.size === 0) this.#troubles.delete(lane);
    index.putBack(lane);
    this.#wake(index);
  }

  #end(lane: Lane, { index, end, alarm }: Taken): void {
    alarm?.cancel();
    this.#troubles.delete(lane);
    this.#release(lane, index);
    end.abort(notReady('this member no longer runs the effects and messages of the instance'));
  }
}
