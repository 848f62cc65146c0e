import { availableParallelism } from 'node:os';
import { invalidConfig, shutdown } from '@flotilla/errors/internal';
import type { Timer } from '@flotilla/runtime';
import { systemRuntime } from '@flotilla/runtime/system';
import type { Run } from '@flotilla/tenants/internal';
import { TenantThread } from './tenant-thread.js';
import { hasMoreChunks, type Names, type Question, type RunAnswer, type ThreadSettings } from './thread-messages.js';

/** A thread that is busy for longer no longer counts, and another takes its place (ms). */
const SLOW_MS = 100;
/** After a thread has failed to start, no other is tried for this long while any runs (ms). */
const RETRY_MS = 10_000;
const THREADS = { usualMax: 4, most: 64 };

interface Slot {
  readonly thread: TenantThread;
  /** The file that it may have open. */
  path: string | undefined;
  isBusy: boolean;
  /** When it last became busy or idle. Infinity while it starts. */
  since: number;
}

interface Waiting extends PromiseWithResolvers<Slot> {
  readonly path: string | undefined;
}

/**
 * Gives each run to an idle thread, so that none waits behind a slow one. A thread keeps only its last tenant open:
 * SQLite lets one connection of a process have a file, and a busy thread could not close it for another.
 */
export class ThreadPool {
  readonly #source: string;
  readonly #settings: ThreadSettings;
  readonly #usual = Math.max(2, Math.min(THREADS.usualMax, availableParallelism()));
  readonly #slots = new Set<Slot>();
  readonly #waiting: Waiting[] = [];
  #timer: Timer | undefined;
  #started = 0;
  /** That of the first thread. */
  #digest: string | undefined;
  #failedAt = -Infinity;
  #isStopped = false;

  constructor(source: string, settings: Omit<ThreadSettings, 'openMax'>) {
    this.#source = source;
    this.#settings = { ...settings, openMax: 1 };
  }

  /**
   * Starts the threads that stay, and resolves to the functions that they have found. Later ones may not find the
   * module any more.
   */
  async start(): Promise<Names> {
    const [names] = await Promise.all(Array.from({ length: this.#usual }, () => this.#startThread()));
    return names as Names;
  }

  async #startThread(): Promise<Names> {
    const scratch = `${this.#settings.scratch}thread-${this.#started++}-`;
    const thread = new TenantThread(this.#source, { ...this.#settings, scratch });
    const slot: Slot = { thread, path: undefined, isBusy: true, since: Infinity };
    this.#slots.add(slot);
    try {
      const names = await thread.started;
      // Newer functions would run on the schema of this member's migrations.
      if (names.digest !== (this.#digest ??= names.digest))
        throw invalidConfig('module', 'it has changed since this member started');
      this.#free(slot);
      return names;
    } catch (error) {
      this.#end(slot);
      if (this.#slots.size === 0) for (const { reject } of this.#waiting.splice(0)) reject(error);
      throw error;
    }
  }

  #notStarted(error: Error): void {
    if (this.#failedAt === -Infinity && !this.#isStopped)
      process.emitWarning(
        `no further thread for tenants can start until this member restarts, so slow calls may hold up other tenants: ${error.message}`,
      );
    this.#failedAt = systemRuntime.now();
  }

  /** @param path The file that the run opens */
  async run(question: Question, path: string | undefined): Promise<Run> {
    if (this.#isStopped) throw stopped();
    const waiting = { path, ...Promise.withResolvers<Slot>() };
    this.#waiting.push(waiting);
    this.#assign();
    const slot = await waiting.promise;
    const { thread } = slot;
    let isOpen = false;
    try {
      const answer = await thread.ask<RunAnswer>(question);
      isOpen = hasMoreChunks(answer);
      const end = (): void => {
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

  /**
   * Ends the threads that were last used before that time. The usual ones stay for a module, and close their tenants.
   */
  endUnusedSince(time: number): void {
    for (const slot of this.#slots) {
      if (slot.isBusy || slot.since >= time) continue;
      if (slot.path !== undefined) this.release(slot.path);
      if (this.#slots.size > this.#usual || this.#settings.module === undefined) this.#end(slot);
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    for (const { reject } of this.#waiting.splice(0)) reject(stopped());
    for (const slot of this.#slots) this.#end(slot);
  }

  #free(slot: Slot): void {
    slot.isBusy = false;
    slot.since = systemRuntime.now();
    this.#assign();
  }

  #end(slot: Slot): void {
    this.#slots.delete(slot);
    slot.thread.stop();
  }

  #assign(): void {
    for (const slot of this.#slots) if (!slot.thread.isAlive) this.#end(slot);
    for (let next = this.#waiting[0]; next !== undefined; next = this.#waiting[0]) {
      const { path, resolve } = next;
      const idle = [...this.#slots].filter(({ isBusy }) => !isBusy);
      const slot = idle.find((each) => each.path === path) ?? idle[0];
      if (slot === undefined) return this.#grow();
      this.#waiting.shift();
      resolve(Object.assign(slot, { path, isBusy: true, since: systemRuntime.now() }));
    }
  }

  #grow(): void {
    const now = systemRuntime.now();
    const quick = [...this.#slots].filter(({ since }) => now - since < SLOW_MS).length;
    const mayStart = this.#slots.size === 0 || (this.#slots.size < THREADS.most && now >= this.#failedAt + RETRY_MS);
    if (quick < this.#usual && mayStart)
      this.#startThread().catch((error: unknown) => this.#notStarted(error as Error));
    this.#timer ??= systemRuntime.setTimer(SLOW_MS, () => {
      this.#timer = undefined;
      this.#assign();
    });
  }
}

function stopped(): Error {
  return shutdown('this member is stopping', { outcome: 'definite' });
}
