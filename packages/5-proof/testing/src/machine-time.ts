import type { FlotillaClient } from '@flotilla/client';
import { badArgument, checkOptionNames, checkOptions, DURATION, timedOut } from '@flotilla/errors/internal';
import type { KvStore } from '@flotilla/kv';
import type { PendingWork } from '@flotilla/machine/internal';
import { delay, type Runtime } from '@flotilla/runtime';
import type { LocalNode } from './local-node.js';

/** Options for `idle` and `advance`. */
export interface IdleOptions {
  /** How long the work of one moment may take, in ms (default 4,000, so that a test's usual 5 s suffice to say why). */
  readonly timeoutMs?: number;
}

const TIMEOUT_MS = 4_000;
const POLL_MS = 2;
/** The pieces of work that an error names. */
const NAMED_MAX = 10;
/** A key that no test has. A count of its range asks every leader for a read index. */
const NO_KEYS = { prefix: '\0idle' };

/** The wall clock of a `LocalCluster`, and the waits for the timers, effects and messages of its machines. */
export class MachineTime {
  /** The given runtime, with a wall clock that `advance` moves. */
  readonly runtime: Runtime;
  readonly #nodes: () => Iterable<LocalNode>;
  readonly #client: () => FlotillaClient;
  readonly #read = new WeakMap<KvStore, { readonly revision: number; readonly work: readonly PendingWork[] }>();
  #aheadMs = 0;

  constructor(given: Runtime, nodes: () => Iterable<LocalNode>, client: () => FlotillaClient) {
    this.#nodes = nodes;
    this.#client = client;
    this.runtime = {
      now: () => given.now(),
      wallClock: () => given.wallClock() + this.#aheadMs,
      setTimer: (delayMs, callback) => given.setTimer(delayMs, callback),
      nextTurn: (callback) => given.nextTurn(callback),
      random: () => given.random(),
      randomBytes: (length) => given.randomBytes(length),
      memory: () => given.memory?.(),
      busyMs: () => given.busyMs?.(),
    };
  }

  async idle(options: IdleOptions): Promise<void> {
    await this.#untilEnded(timeoutOf(options), () => true);
  }

  /** It stops at each timer, so that one which sets the next runs as often as it would in that time. */
  async advance(ms: number, options: IdleOptions): Promise<void> {
    if (!Number.isSafeInteger(ms) || ms < 0) throw badArgument('ms', 'be an integer ≥ 0', ms);
    const timeoutMs = timeoutOf(options);
    const endMs = this.runtime.wallClock() + ms;
    for (;;) {
      const later = await this.#untilEnded(timeoutMs, ({ isPaused }) => !isPaused);
      const nowMs = this.runtime.wallClock();
      if (nowMs >= endMs) return;
      const nextMs = later.reduce((first, { atMs }) => (atMs > 0 ? Math.min(first, atMs) : first), endMs);
      this.#aheadMs += Math.max(0, nextMs - nowMs);
      for (const { serving } of this.#nodes()) serving?.machines?.startDueTimers();
    }
  }

  /** Waits until no work is due that counts. Resolves to the work that is left. */
  async #untilEnded(timeoutMs: number, counts: (work: PendingWork) => boolean): Promise<readonly PendingWork[]> {
    const { runtime } = this;
    const dueIn = (work: readonly PendingWork[]): PendingWork[] =>
      work.filter((each) => each.atMs <= runtime.wallClock() && counts(each));
    for (const deadline = runtime.now() + timeoutMs; ; await delay(runtime, POLL_MS)) {
      let work = this.#pending();
      // A new leader may not have applied its log yet.
      if (dueIn(work).length === 0) {
        await this.#client().range(NO_KEYS, { countOnly: true, timeoutMs });
        work = this.#pending();
      }
      const due = dueIn(work);
      if (due.length === 0) return work;
      if (runtime.now() >= deadline) throw notIdle(due, timeoutMs);
    }
  }

  /** The work in the newest store of each group. All are read in one turn, so no message can slip between two. */
  #pending(): PendingWork[] {
    const newest = new Map<number, { readonly store: KvStore; readonly read: (store: KvStore) => PendingWork[] }>();
    for (const { serving } of this.#nodes()) {
      if (serving?.machines === undefined) continue;
      const { groups, pendingWork: read } = serving.machines;
      for (const group of groups.groups()) {
        const store = groups.machine(group)?.store;
        if (store !== undefined && store.revision > (newest.get(group)?.store.revision ?? 0))
          newest.set(group, { store, read });
      }
    }
    return [...newest.values()].flatMap(({ store, read }) => {
      const { revision } = store;
      const known = this.#read.get(store);
      const work = known?.revision === revision ? known.work : read(store);
      this.#read.set(store, { revision, work });
      return work;
    });
  }
}

function timeoutOf(options: IdleOptions): number {
  checkOptionNames(options, ['timeoutMs']);
  checkOptions(options, { timeoutMs: DURATION });
  return options.timeoutMs ?? TIMEOUT_MS;
}

function notIdle(due: readonly PendingWork[], timeoutMs: number): Error {
  const named = due.slice(0, NAMED_MAX).map((each) => `\n- ${each.describe()}`);
  const others = due.length > NAMED_MAX ? `\n- and ${due.length - NAMED_MAX} more` : '';
  return timedOut('idle', timeoutMs, {
    message: `this work has not ended within ${timeoutMs} ms:${named.join('')}${others}`,
  });
}
