import { invalidConfig, notReady, shutdown } from '@flotilla/errors/internal';
import type { Timer } from '@flotilla/runtime';
import { systemRuntime } from '@flotilla/runtime/system';
import type { Run, RunWatch } from '@flotilla/tenants/internal';
import { hasMoreChunks, HeldChanges } from '../running/held-changes.js';
import { TenantThread } from './tenant-thread.js';
import type { Names, Question, RunAnswer, ThreadSettings } from './thread-messages.js';

/** A run that keeps its thread for longer is slow (ms). */
const SLOW_MS = 100;
/**
 * The pool looks this often whether anyone still waits for a long call. It interrupts one that nobody wants after a
 * second, and gives up its thread after ten (ms).
 */
const WATCH_MS = { every: 250, interrupt: 1_000, giveUp: 10_000 };
/** After a thread has failed to start, no other is tried for this long (ms). */
const RETRY_MS = 10_000;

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
  /** The file that it may have open. */
  path: string | undefined;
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
 * A fixed number of threads, for which further runs wait. So a burst of slow calls takes no more memory than a few.
 * The call with the fewest threads goes first, and a slow one never gets the last idle thread, so quick ones go on.
 *
 * A thread keeps only its last tenant open: SQLite lets one connection of a process have a file, and a busy thread
 * could not close it for another.
 */
export class ThreadPool {
  readonly #source: string;
  readonly #settings: Omit<ThreadSettings, 'shared'>;
  readonly #size: number;
  readonly #slots = new Set<Slot>();
  /** By name. The name that has waited longest comes first. */
  readonly #waiting = new Map<string, Waiting[]>();
  /** The names whose last run was slow. */
  readonly #slow = new Set<string>();
  readonly #held = new HeldChanges(() => this.#assign());
  #timer: Timer | undefined;
  #started = 0;
  /** That of the first thread. */
  #digest: string | undefined;
  #failedAt = -Infinity;
  #isStopped = false;

  constructor(source: string, settings: Omit<ThreadSettings, 'shared'>, size: number) {
    this.#source = source;
    this.#settings = settings;
    this.#size = size;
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
   * Starts all threads, and resolves to the functions that they have found. A deploy may overwrite the files of the
   * module later.
   */
  async start(): Promise<Names> {
    const [names] = await Promise.all(Array.from({ length: this.#size }, () => this.#startThread()));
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
      slot.path = job.path ?? slot.path;
      const answer = await thread.ask<RunAnswer>(job.question);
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

  release(path: string): void {
    for (const slot of this.#slots)
      if (slot.path?.startsWith(path) === true) slot.thread.tell({ kind: 'release', path });
  }

  /** Closes the tenants that were last used before that time. Without a module, it also ends their threads. */
  endUnusedSince(time: number): void {
    for (const slot of this.#slots) {
      if (!isIdle(slot) || slot.since >= time) continue;
      if (slot.path !== undefined) this.release(slot.path);
      if (this.#settings.module === undefined) this.#end(slot);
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
    const scratch = `${this.#settings.scratch}thread-${this.#started++}-`;
    const thread = new TenantThread(this.#source, { ...this.#settings, scratch });
    const slot: Slot = { thread, path: undefined, isStarting: true, job: undefined, since: 0, interrupted: undefined };
    this.#slots.add(slot);
    try {
      const names = await thread.started;
      // Newer functions would run on the schema of this member's migrations.
      if (names.digest !== (this.#digest ??= names.digest))
        throw invalidConfig('module', 'it, or a file that it imports, has changed since this member started');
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
      process.emitWarning(`a thread for tenants cannot be replaced until this member restarts: ${error.message}`);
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
      const { job, resolve } = queue.shift() as Waiting;
      this.#waiting.delete(name);
      if (queue.length > 0) this.#waiting.set(name, queue);
      const slot = idle.find(({ path }) => path === job.path) ?? (idle[0] as Slot);
      resolve(Object.assign(slot, { job, since: systemRuntime.now() }));
      this.#timer ??= systemRuntime.setTimer(WATCH_MS.every, () => this.#watch());
    }
    const isNeeded = this.#waiting.size > 0 || this.#settings.module !== undefined;
    if (isNeeded && this.#slots.size < this.#size && systemRuntime.now() >= this.#failedAt + RETRY_MS)
      this.#startThread().catch((error: unknown) => this.#notStarted(error as Error));
    if (this.#slots.size === 0) this.#refuseWaiting(notReady('this member has no thread for tenants'));
  }

  /** Undefined if all must wait. @param isForLast Whether only one thread is idle */
  #nextName(isForLast: boolean): string | undefined {
    const busy = [...this.#slots].filter(({ job }) => job !== undefined);
    const slowSince = systemRuntime.now() - SLOW_MS;
    let next: { readonly name: string; readonly threads: number } | undefined;
    for (const name of this.#waiting.keys()) {
      const own = busy.filter(({ job }) => job?.name === name);
      const mayBeSlow =
        this.#slow.has(name) || own.length === busy.length || own.some(({ since }) => since < slowSince);
      if (this.#held.isFull(name) || (isForLast && busy.length > 0 && mayBeSlow)) continue;
      if (own.length < (next?.threads ?? Infinity)) next = { name, threads: own.length };
    }
    return next?.name;
  }

  #watch(): void {
    const busy = [...this.#slots].filter(({ job }) => job !== undefined);
    this.#timer = busy.length === 0 ? undefined : systemRuntime.setTimer(WATCH_MS.every, () => this.#watch());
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
