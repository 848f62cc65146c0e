import { type FlotillaError, notReady, overloaded } from '@flotilla/errors/internal';
import { onAbort } from '@flotilla/runtime';
import type { RunningQuery, StateMachine } from '../state-machine.js';

/** Queries that one machine answers at a time. */
const QUERIES_RUNNING_MAX = 64;
/** Queries that wait for their turn at one machine. */
const QUERIES_WAITING_MAX = 4_096;

interface Waiter {
  readonly isQuery: boolean;
  start(): void;
  cancel(error: FlotillaError): void;
}

type Ask<T> = (context: RunningQuery) => T | PromiseLike<T>;

const turnsByMachine = new WeakMap<object, MachineTurns>();

/** The turns belong to the machine and not to its replica, since a call may outlast a replica that stops. */
export function turnsOf(machine: StateMachine): MachineTurns {
  const inner = innerOf(machine);
  let turns = turnsByMachine.get(inner);
  if (turns === undefined) turnsByMachine.set(inner, (turns = new MachineTurns()));
  return turns;
}

/**
 * The application's machine within the wrapper for sessions. It checks members and not the class, because the wrapper
 * may come from another copy of this package.
 */
export function innerOf(machine: StateMachine): StateMachine {
  const { inner, sessions } = machine as { inner?: StateMachine; sessions?: { all?: unknown } };
  return typeof sessions?.all === 'function' && inner !== undefined ? inner : machine;
}

export function isThenable<T>(value: T | PromiseLike<T>): value is PromiseLike<T> {
  return typeof (value as Partial<PromiseLike<T>> | null | undefined)?.then === 'function';
}

/**
 * Orders the calls of one state machine, as a readers-writer lock that serves its waiters in the order of their
 * arrival. Queries run together, and all other work runs alone. A free machine is called at once, so a synchronous one
 * never waits.
 */
export class MachineTurns {
  readonly #waiting: Waiter[] = [];
  readonly #queries = new Map<Promise<unknown>, AbortController>();
  /** The running queries that have not pinned their state. */
  #readers = 0;
  #isTaken = false;

  /** Whether work that must run alone could begin now. */
  get isFree(): boolean {
    return !this.#isTaken && this.#readers === 0 && this.#waiting.length === 0;
  }

  /** Calls `start` once the machine is the caller's alone. The caller must then call `release`. */
  take(start: () => void, cancel: Waiter['cancel']): void {
    this.#waiting.push({ isQuery: false, start, cancel });
    this.#startNext();
  }

  release(): void {
    this.#isTaken = false;
    this.#startNext();
  }

  /** Runs `work` between two batches, and keeps the machine until it has ended. */
  alone<T>(work: () => T | Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.take(() => resolve(this.#run(work)), reject);
    });
  }

  async #run<T>(work: () => T | Promise<T>): Promise<T> {
    try {
      const result = work();
      return isThenable(result) ? await result : result;
    } finally {
      this.release();
    }
  }

  /** Like `alone`, for work that replaces or closes the state. It aborts all queries, and waits until they end. */
  ending<T>(work: () => Promise<T>): Promise<T> {
    this.#abortQueries();
    return this.alone(async () => {
      // Those that were waiting have started since.
      this.#abortQueries();
      if (this.#queries.size > 0) await Promise.allSettled(this.#queries.keys());
      return await work();
    });
  }

  /**
   * Runs a query between two batches.
   *
   * @param isPinned Whether the next batch may begin before the answer
   * @param signal Aborts when the caller has given up
   */
  query<T>(ask: Ask<T>, isPinned: boolean, signal?: AbortSignal): T | Promise<T> {
    signal?.throwIfAborted();
    if (this.#waiting.length === 0 && this.#mayStartQuery) return this.#startQuery(ask, isPinned, signal);
    if (this.#waiting.length >= QUERIES_WAITING_MAX) throw overloaded('queries that wait', QUERIES_WAITING_MAX);
    return new Promise((resolve, reject) => {
      // The inner promise takes a throw.
      const begin = (): Promise<T> => new Promise((settle) => settle(this.#startQuery(ask, isPinned, signal)));
      const waiter: Waiter = {
        isQuery: true,
        start: () => (unwatch?.(), resolve(begin())),
        cancel: (error) => (unwatch?.(), reject(error)),
      };
      const unwatch =
        signal &&
        onAbort(signal, () => {
          this.#waiting.splice(this.#waiting.indexOf(waiter), 1);
          reject(signal.reason);
        });
      this.#waiting.push(waiter);
    });
  }

  get #mayStartQuery(): boolean {
    return !this.#isTaken && this.#queries.size < QUERIES_RUNNING_MAX;
  }

  #startQuery<T>(ask: Ask<T>, isPinned: boolean, signal: AbortSignal | undefined): T | Promise<T> {
    const end = new AbortController();
    // A signal takes microseconds to make, and most synchronous queries never look at theirs.
    const answer = ask({
      get signal() {
        return end.signal;
      },
    });
    if (!isThenable(answer)) return answer;
    if (!isPinned) this.#readers++;
    const unwatch = signal && onAbort(signal, () => end.abort(signal.reason));
    const running: Promise<T> = Promise.resolve(answer).finally(() => {
      unwatch?.();
      this.#queries.delete(running);
      if (!isPinned) this.#readers--;
      this.#startNext();
    });
    this.#queries.set(running, end);
    return running;
  }

  #startNext(): void {
    while (!this.#isTaken) {
      // Queries that only wait for a place among pinned ones hold up no other work.
      const at = this.#mayStartQuery ? 0 : this.#waiting.findIndex(({ isQuery }) => !isQuery);
      const next = this.#waiting[at];
      if (next === undefined || (!next.isQuery && this.#readers > 0)) return;
      this.#waiting.splice(at, 1);
      this.#isTaken = !next.isQuery;
      next.start();
    }
  }

  /** Refuses all waiters and aborts the queries, because the replica has stopped. */
  cancel(error: FlotillaError): void {
    for (const waiter of this.#waiting.splice(0)) waiter.cancel(error);
    this.#abortQueries();
  }

  #abortQueries(): void {
    for (const end of this.#queries.values()) end.abort(notReady('the state is being replaced or closed'));
  }
}
