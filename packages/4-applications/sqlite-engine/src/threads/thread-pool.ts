import { invalidConfig, notReady, shutdown } from '@flotilla/errors/internal';
import type { Timer } from '@flotilla/runtime';
import { systemRuntime } from '@flotilla/runtime/system';
import type { Run, RunWatch } from '@flotilla/tenants/internal';
import type { ThreadCounts } from '../member-limits.js';
import { hasMoreChunks, HeldChanges } from '../running/held-changes.js';
import { TenantThread } from './tenant-thread.js';
import { threadFor } from './thread-choice.js';
import type { Names, Question, RunAnswer, ThreadSettings } from './thread-messages.js';

/** A run that keeps its thread for longer is slow (ms). */
const SLOW_MS = 100;
/**
 * The pool looks this often whether anyone still waits for a long call. It interrupts one that nobody wants after a
 * second, and gives up its thread after ten (ms).
 */
const WATCH_MS = { every: 250, interrupt: 1_000, giveUp: 10_000 };
/** A thread whose run has taken this long no longer counts among the usual ones (ms). */
const LONG_MS = 2_000;
/** After a thread has failed to start, no other is tried for this long (ms). */
const RETRY_MS = 10_000;
/** For each tenant that may be open, so many are known by their threads. A thread must close one that is forgotten. */
const HOMES_PER_OPEN = 4;

type PoolSettings = Omit<ThreadSettings, 'shared' | 'startedAtMs' | 'openMax'>;

/** A run for the pool. */
export interface PoolJob {
  readonly question: Question;
  /** That of its first call. */
  readonly name: string;
  /** The file that it opens. */
  readonly path: string | undefined;
  readonly watch: RunWatch | undefined;
}

interface Slot {
  readonly thread: TenantThread;
  /** Whether it has had a tenant since it last closed all. */
  mayHaveFiles: boolean;
  room: RunAnswer['room'];
  lastPath: string | undefined;
  isStarting: boolean;
  job: PoolJob | undefined;
  /** When it last became busy or idle. */
  since: number;
  /** The call of its job that was told to stop. */
  interrupted: number | undefined;
}

interface Waiting extends PromiseWithResolvers<Slot> {
  readonly job: PoolJob;
}

/**
 * A few threads, for which further runs wait, so that a burst of reports takes no more memory than a few. Only runs of
 * seconds bring further threads, as far as the member's memory allows.
 * The call with the fewest threads goes first, and a slow one never gets the last idle thread, so quick ones go on.
 *
 * A tenant returns to the thread that has it open. SQLite lets one connection of a process have a file, and a busy
 * thread cannot close it. So if that thread is slow, another opens a copy.
 */
export class ThreadPool {
  readonly #source: string;
  readonly #settings: PoolSettings;
  readonly #counts: ThreadCounts;
  readonly #slots = new Set<Slot>();
  /** By name. The name that has waited longest comes first. */
  readonly #waiting = new Map<string, Waiting[]>();
  /** The names whose last run was slow. */
  readonly #slow = new Set<string>();
  /** By path, in the order of their last runs. */
  readonly #homes = new Map<string | undefined, Slot>();
  #openMax = 0;
  readonly #held = new HeldChanges(() => this.#assign());
  readonly #startedAtMs = systemRuntime.wallClock() + 1;
  #timer: Timer | undefined;
  #started = 0;
  /** That of the first thread. */
  #digest: string | undefined;
  #failedAt = -Infinity;
  #hasStarted = false;
  #isStopped = false;

  constructor(source: string, settings: PoolSettings, counts: ThreadCounts) {
    this.#source = source;
    this.#settings = settings;
    this.#counts = counts;
  }

  /** Whether all its threads are lost, and no other could start. */
  get isDead(): boolean {
    return this.#failedAt > -Infinity && [...this.#slots].every(({ isStarting }) => isStarting);
  }

  /** Whether a thread has yet to close a file that `release` has named. */
  get isReleasing(): boolean {
    return [...this.#slots].some(({ thread }) => thread.isAlive && thread.isReleasing);
  }

  /**
   * Starts the usual threads, and resolves to the functions that they have found. A deploy may overwrite the files of
   * the module later.
   *
   * @param openMax How many tenants they keep open together
   */
  async start(openMax: number): Promise<Names> {
    this.#openMax = openMax;
    const { usual, most } = this.#counts;
    // An import takes far more memory while it runs than afterwards, so a small member does one at a time.
    const [names] = await Promise.all(Array.from({ length: most >= 2 * usual ? usual : 1 }, () => this.#startThread()));
    while (this.#started < usual) await this.#startThread();
    this.#hasStarted = true;
    return names as Names;
  }

  async run(job: PoolJob): Promise<Run> {
    if (this.#isStopped) throw stopped();
    const waiting = { job, ...Promise.withResolvers<Slot>() };
    const queue = this.#waiting.get(job.name) ?? [];
    if (queue.push(waiting) === 1) this.#waiting.set(job.name, queue);
    this.#assign();
    const slot = await waiting.promise;
    const { thread } = slot;
    let isOpen = false;
    try {
      job.watch?.checkBeforeRun();
      slot.mayHaveFiles = true;
      const home = this.#homes.get(job.path);
      if (home !== undefined && home !== slot) home.thread.tell({ kind: 'close', name: job.path as string });
      this.#homes.delete(job.path);
      const answer = await thread.ask<RunAnswer>(job.question);
      [slot.room, slot.lastPath] = [answer.room, job.path];
      if (answer.isKept) this.#noteHome(job.path, slot);
      const uncount = this.#held.add(job.name, answer);
      isOpen = hasMoreChunks(answer);
      const end = (): void => {
        uncount();
        if (!isOpen) return;
        isOpen = false;
        thread.tell({ kind: 'end' });
        this.#free(slot);
      };
      return { ...answer, nextChunk: () => thread.ask({ kind: 'nextChunk' }), [Symbol.dispose]: end };
    } finally {
      if (!isOpen) this.#free(slot);
    }
  }

  #noteHome(path: string | undefined, slot: Slot): void {
    if (this.#homes.set(path, slot).size <= HOMES_PER_OPEN * this.#openMax) return;
    const [oldest, { thread }] = this.#homes.entries().next().value as [string, Slot];
    this.#homes.delete(oldest);
    thread.tell({ kind: 'close', name: oldest });
  }

  release(path: string): void {
    for (const { thread, mayHaveFiles } of this.#slots) if (mayHaveFiles) thread.tell({ kind: 'release', path });
  }

  /**
   * Closes the tenants that were last used before that time. It ends their threads too, unless those are the usual ones
   * for a module.
   */
  endUnusedSince(time: number): void {
    for (const slot of this.#slots) {
      if (slot.mayHaveFiles) slot.thread.tell({ kind: 'closeUnused', forMs: systemRuntime.now() - time });
      if (!isIdle(slot) || slot.since >= time) continue;
      [slot.mayHaveFiles, slot.room] = [false, 'free'];
      if (this.#settings.module === undefined || this.#slots.size > this.#counts.usual) this.#end(slot);
    }
    this.#assign();
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    this.#refuseWaiting(stopped());
    for (const slot of this.#slots) this.#end(slot);
  }

  async #startThread(): Promise<Names> {
    const number = this.#started++;
    const scratch = `${this.#settings.scratch}thread-${number}-`;
    const { usual } = this.#counts;
    // A thread beyond the usual ones is there for slow calls.
    const openMax = this.#slots.size < usual ? Math.max(1, Math.floor(this.#openMax / usual)) : 1;
    const own = { scratch, startedAtMs: this.#startedAtMs, openMax, share: this.#settings.share / usual };
    const thread = new TenantThread(this.#source, { ...this.#settings, ...own });
    const slot: Slot = {
      thread,
      mayHaveFiles: false,
      room: 'free',
      lastPath: undefined,
      isStarting: true,
      job: undefined,
      since: 0,
      interrupted: undefined,
    };
    this.#slots.add(slot);
    try {
      const names = await thread.started;
      // Newer functions would run on the schema of this member's migrations.
      if (names.digest !== (this.#digest ??= names.digest))
        throw invalidConfig('module', 'it, or a file that it imports, may have changed since this member started');
      slot.isStarting = false;
      this.#free(slot);
      return names;
    } catch (error) {
      this.#end(slot);
      throw error;
    }
  }

  #notStarted(error: Error): void {
    if (this.#failedAt === -Infinity && !this.#isStopped)
      process.emitWarning(
        `no further thread for tenants can start until this member restarts, so slow calls may hold up other tenants: ${error.message}`,
      );
    this.#failedAt = systemRuntime.now();
    this.#assign();
  }

  #free(slot: Slot): void {
    const now = systemRuntime.now();
    if (slot.job !== undefined && now - slot.since > SLOW_MS) this.#slow.add(slot.job.name);
    else if (slot.job !== undefined) this.#slow.delete(slot.job.name);
    [slot.job, slot.interrupted, slot.since] = [undefined, undefined, now];
    this.#assign();
  }

  #end(slot: Slot): void {
    this.#slots.delete(slot);
    slot.thread.stop();
  }

  #refuseWaiting(error: Error): void {
    for (const queue of this.#waiting.values()) for (const { reject } of queue) reject(error);
    this.#waiting.clear();
  }

  #assign(): void {
    if (this.#isStopped) return;
    for (const slot of this.#slots) if (!slot.thread.isAlive) this.#end(slot);
    while (this.#waiting.size > 0) {
      const idle = [...this.#slots].filter(isIdle);
      const name = idle.length === 0 ? undefined : this.#nextName(idle.length === 1);
      if (name === undefined) break;
      const queue = this.#waiting.get(name) as Waiting[];
      const [{ job, resolve }] = queue.splice(this.#firstReady(queue), 1) as [Waiting];
      this.#waiting.delete(name);
      if (queue.length > 0) this.#waiting.set(name, queue);
      const home = this.#homes.get(job.path);
      const now = systemRuntime.now();
      const slot = threadFor(
        job.path,
        idle,
        idle.find((each) => each === home),
        now,
      );
      resolve(Object.assign(slot, { job, since: now }));
      this.#timer ??= systemRuntime.setTimer(WATCH_MS.every, () => this.#watch());
    }
    if (this.#needsThread()) this.#startThread().catch((error: unknown) => this.#notStarted(error as Error));
    if (this.#slots.size === 0) this.#refuseWaiting(notReady('this member has no thread for tenants'));
  }

  #needsThread(): boolean {
    const [{ usual, most }, slots, now] = [this.#counts, [...this.#slots], systemRuntime.now()];
    if (now < this.#failedAt + RETRY_MS || slots.some(({ isStarting }) => isStarting)) return false;
    if (this.#waiting.size === 0) return this.#hasStarted && slots.length < usual;
    const long = slots.filter(({ job, since }) => job !== undefined && since < now - LONG_MS).length;
    return slots.length < Math.min(most, usual + long);
  }

  /** Undefined if all must wait. @param isForLast Whether only one thread is idle */
  #nextName(isForLast: boolean): string | undefined {
    const busy = [...this.#slots].filter(({ job }) => job !== undefined);
    const slowSince = systemRuntime.now() - SLOW_MS;
    let next: { readonly name: string; readonly threads: number } | undefined;
    for (const [name, queue] of this.#waiting) {
      const own = busy.filter(({ job }) => job?.name === name);
      const mayBeSlow =
        this.#slow.has(name) || own.length === busy.length || own.some(({ since }) => since < slowSince);
      if (this.#held.isFull(name) || (isForLast && busy.length > 0 && mayBeSlow)) continue;
      if (own.length < (next?.threads ?? Infinity) && this.#firstReady(queue) >= 0)
        next = { name, threads: own.length };
    }
    return next?.name;
  }

  /**
   * The first run that does not wait for the quick call of the thread that has its tenant open; -1 if there is none.
   */
  #firstReady(queue: readonly Waiting[]): number {
    const slowSince = systemRuntime.now() - SLOW_MS;
    return queue.findIndex(({ job }) => {
      const home = this.#homes.get(job.path);
      return home?.job === undefined || home.since < slowSince || !home.thread.isAlive;
    });
  }

  #watch(): void {
    const busy = [...this.#slots].filter(({ job }) => job !== undefined);
    this.#timer = busy.length === 0 ? undefined : systemRuntime.setTimer(WATCH_MS.every, () => this.#watch());
    this.#assign();
    for (const slot of busy) {
      const { thread, job, since } = slot;
      const [call, ms] = [thread.runningCall, systemRuntime.now() - since];
      if (job?.watch === undefined || call === undefined || ms < WATCH_MS.interrupt) continue;
      if (slot.interrupted !== call && job.watch.isWanted(call, ms)) continue;
      if (slot.interrupted === call && ms > WATCH_MS.giveUp) {
        job.watch.threadGivenUp(call, () => thread.runningCall !== undefined);
        // If the call ends after all, the thread must not keep the file open.
        thread.tell({ kind: 'release', path: '' });
        this.#end(slot);
      } else thread.interrupt((slot.interrupted = call));
    }
  }
}

function isIdle({ isStarting, job }: Slot): boolean {
  return !isStarting && job === undefined;
}

function stopped(): Error {
  return shutdown('this member is stopping', { outcome: 'definite' });
}
