import type { FlotillaClient, Watch, WatchBatch } from '@flotilla/client';
import { isFlotillaError } from '@flotilla/errors';
import { delay, type Runtime } from '@flotilla/runtime';
import type { Prng } from '@flotilla/runtime/virtual';
import { InvariantViolation, violated } from '../invariants/invariant.js';

/** Time allowed for a watch to catch up once the cluster has settled, in ms. */
const CATCH_UP_MS = 60_000;

/** Where a watch starts: at the cursor of the previous watch, at the first revision, or at the current one. */
export type WatchStart = 'cursor' | 'first' | 'now';

/** Checks the events that a `Watcher` receives. */
export interface WatchCheck {
  onOpen?(start: WatchStart): void;
  /** A watch without a cursor has started in every group. */
  onStarted?(): void;
  /** The next watch will resume after the events received so far. */
  onCursor?(): void;
  /** @throws {InvariantViolation} */
  check(batch: WatchBatch): void;
  /** Describes a change that has not been delivered yet, if there is one. */
  missing(): string | undefined;
}

/** Options for `Watcher`. */
export interface WatcherOptions {
  readonly client: FlotillaClient;
  readonly runtime: Runtime;
  readonly selector: string | { readonly prefix: string };
  readonly start: 'first' | 'now';
  readonly check: WatchCheck;
  /**
   * Runs a chain of watches with random options: each is closed at a random time until `signal` aborts, and the next
   * resumes it. Without this, a single watch must survive all faults.
   */
  readonly chain?: { readonly prng: Prng; readonly signal: AbortSignal };
  /** Called with the first violation. */
  readonly report: (error: unknown) => void;
}

/** Watches keys while faults occur, and passes all events to a `WatchCheck`. */
export class Watcher {
  /** The number of events received. */
  events = 0;
  /** Set after a violation. The watcher then stops, so later events are missing. */
  hasFailed = false;
  readonly #options: WatcherOptions;
  readonly #started = Promise.withResolvers<void>();
  #watch: Watch | undefined;
  #cursor: string | undefined;
  #start: 'first' | 'now';
  #isClosed = false;

  constructor(options: WatcherOptions) {
    this.#options = options;
    this.#start = options.start;
  }

  /** Resolves when the first watch has started or failed. */
  get started(): Promise<void> {
    return this.#started.promise;
  }

  /** Watches until it is closed or has found a violation. */
  async run(): Promise<void> {
    const { runtime, chain } = this.#options;
    while (!this.#isClosed) {
      try {
        await this.#follow();
      } catch (error) {
        if (!isFlotillaError(error)) return this.#fail(error);
        if (chain === undefined) this.#fail(new InvariantViolation('watch', `the watch ended: ${error.message}`));
        if (error.code === 'Compacted') [this.#cursor, this.#start] = [undefined, 'now'];
      }
      if (chain === undefined) return;
      await delay(runtime, chain.prng.integer(1, 200));
    }
  }

  /** Waits until all events are delivered, then closes. @throws {InvariantViolation} on timeout */
  async finish(): Promise<void> {
    const { runtime, check, chain } = this.#options;
    const endMs = runtime.now() + CATCH_UP_MS;
    for (let missing = check.missing(); missing !== undefined && !this.#isClosed; missing = check.missing()) {
      if (runtime.now() > endMs) violated('watch-complete', missing);
      // A watch that started after the last change shows that only by a progress notification.
      if (chain !== undefined) this.#watch?.requestProgress();
      await delay(runtime, 500);
    }
    this.close();
  }

  close(): void {
    this.#isClosed = true;
    this.#watch?.close();
  }

  #fail(error: unknown): void {
    this.hasFailed = true;
    this.#options.report(error);
    this.close();
  }

  async #follow(): Promise<void> {
    const { runtime, chain, check } = this.#options;
    const watch = this.#open();
    this.#watch = watch;
    const lifeMs = chain?.signal.aborted === false ? chain.prng.pick([undefined, 500, 5_000, 30_000]) : undefined;
    const timer = chain && lifeMs ? runtime.setTimer(chain.prng.integer(1, lifeMs), () => watch.close()) : undefined;
    void this.#awaitStart(watch);
    try {
      for await (const batch of watch) {
        this.events += batch.events.length;
        check.check(batch);
        this.#saveCursor(watch);
      }
    } finally {
      timer?.cancel();
    }
  }

  #open(): Watch {
    const { client, selector, chain, check } = this.#options;
    const options = chain === undefined ? {} : { prevKv: chain.prng.chance(0.3), progress: chain.prng.chance(0.5) };
    check.onOpen?.(this.#cursor === undefined ? this.#start : 'cursor');
    if (this.#cursor !== undefined) return client.watch(selector, { ...options, cursor: this.#cursor });
    return client.watch(selector, this.#start === 'first' ? { ...options, startRevision: 1 } : options);
  }

  async #awaitStart(watch: Watch): Promise<void> {
    try {
      await watch.started;
    } catch {
      // The iterator throws the same error.
      return;
    } finally {
      this.#started.resolve();
    }
    if (this.#cursor !== undefined || this.#watch !== watch) return;
    this.#options.check.onStarted?.();
    this.#saveCursor(watch);
  }

  /** A watch has no cursor before it has started in every group. */
  #saveCursor({ cursor }: Watch): void {
    if (cursor === undefined) return;
    this.#cursor = cursor;
    this.#options.check.onCursor?.();
  }
}
