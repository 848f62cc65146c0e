import { delay, onAbort, type Runtime } from '@flotilla/runtime';
import { type CodeRank, isNewer } from './code-rank.js';

/** Time between two roll calls, in ms. Browsers run the timers of a hidden tab at most once a second. */
const ROLL_CALL_MS = 1_000;
/** A lock is stolen after its holder has missed this many roll calls. */
const MISSED_MAX = 3;
/** After a failure, other tabs get their turn for this long, in ms. */
const RETRY_MS = 2_000;

/** A tab's answer to a roll call. */
interface Answer extends CodeRank {
  /** Names of the locks that it holds. */
  readonly held: readonly string[];
}

/** A Web Lock, and the work that it guards. */
export interface SharedLock {
  readonly name: string;
  /** Does the work until `lost`. If it rejects, the lock goes to the next tab. */
  use(lost: AbortSignal): Promise<void>;
  onFailure(error: unknown): void;
}

/** Options for `shareLocks`. */
export interface SharedLocksOptions {
  /** Name of the BroadcastChannel for the roll calls. */
  readonly channel: string;
  readonly locks: readonly SharedLock[];
  /** The locks go to the tabs with the newest code. */
  readonly code: CodeRank;
  readonly runtime: Runtime;
}

/**
 * Shares Web Locks among the tabs that call this function, until `signal`. Every tab queues for every lock, so the
 * browser passes on the locks of a tab that has closed. Roll calls find the reasons to steal a lock: its holder does
 * not answer, or has older code, or has several and this tab has none.
 */
export function shareLocks(options: SharedLocksOptions, signal: AbortSignal): void {
  new SharedLocks(options, signal).start();
}

class SharedLocks {
  readonly #options: SharedLocksOptions;
  readonly #signal: AbortSignal;
  readonly #channel: BroadcastChannel;
  /** The locks of this tab, each with the signal for its loss. */
  readonly #held = new Map<string, AbortSignal>();
  /** The answers of the other tabs since the last roll call. */
  #answers: Answer[] = [];
  /** Counted in roll calls and not in time, so that a tab that has slept does not blame the others. */
  readonly #missed = new Map<string, number>();

  constructor(options: SharedLocksOptions, signal: AbortSignal) {
    this.#options = options;
    this.#signal = signal;
    this.#channel = new BroadcastChannel(options.channel);
  }

  start(): void {
    const { locks, runtime } = this.#options;
    this.#channel.onmessage = ({ data }: MessageEvent<Answer | 'roll call'>) => {
      // A turn also fires the timers that the browser has throttled, so a visible tab keeps the hidden ones going.
      if (data === 'roll call') runtime.nextTurn(() => this.#post(this.#answer()));
      else this.#heard(data);
    };
    onAbort(this.#signal, () => this.#channel.close());
    for (const lock of locks) void this.#queueFor(lock);
    void this.#callRolls();
  }

  /** A tab with older code loses its locks at once, before this tab's first call can reach it. */
  #heard(answer: Answer): void {
    this.#answers.push(answer);
    const { locks, code } = this.#options;
    if (!isNewer(code, answer)) return;
    this.#steal(locks.filter(({ name }) => answer.held.includes(name) && !this.#held.has(name)));
  }

  #steal(locks: readonly SharedLock[]): void {
    if (!this.#signal.aborted) for (const lock of locks) void this.#hold(lock, { steal: true });
  }

  async #queueFor(lock: SharedLock): Promise<void> {
    while (!this.#signal.aborted) await this.#hold(lock, { signal: this.#signal });
  }

  async #hold(lock: SharedLock, how: LockOptions): Promise<void> {
    const ended = new AbortController();
    const lost = AbortSignal.any([ended.signal, this.#signal]);
    let hasFailed = false;
    try {
      await navigator.locks.request(lock.name, how, () => {
        if (lost.aborted) return undefined;
        this.#held.set(lock.name, lost);
        // The lock is released without waiting for the work to end: the page may be frozen at any moment.
        return new Promise((release, fail) => {
          onAbort(lost, () => release(undefined));
          lock.use(lost).catch(fail);
        });
      });
    } catch (error) {
      // A request that was withdrawn, or whose lock was stolen, rejects with an AbortError.
      hasFailed = !(error instanceof DOMException && error.name === 'AbortError');
      if (hasFailed) lock.onFailure(error);
    }
    ended.abort();
    if (this.#held.get(lock.name) === lost) this.#held.delete(lock.name);
    if (hasFailed) await this.#pause(RETRY_MS);
  }

  async #callRolls(): Promise<void> {
    while (!this.#signal.aborted) {
      this.#answers = [];
      this.#post('roll call');
      await this.#pause(ROLL_CALL_MS);
      this.#steal(this.#locksToSteal());
    }
  }

  #locksToSteal(): readonly SharedLock[] {
    const { locks, code } = this.#options;
    const answers = [...this.#answers, this.#answer()];
    if (answers.some((answer) => isNewer(answer, code))) return [];
    const neglected = locks.filter(({ name }) => {
      const missed = answers.some(({ held }) => held.includes(name)) ? 0 : (this.#missed.get(name) ?? 0) + 1;
      this.#missed.set(name, missed % MISSED_MAX);
      return missed === MISSED_MAX;
    });
    if (neglected.length > 0 || this.#held.size > 0) return neglected;
    const spare = answers.find(({ held }) => held.length > 1)?.held ?? [];
    return locks.filter(({ name }) => spare.includes(name)).slice(-1);
  }

  #answer(): Answer {
    return { ...this.#options.code, held: [...this.#held.keys()] };
  }

  #post(message: Answer | 'roll call'): void {
    if (!this.#signal.aborted) this.#channel.postMessage(message);
  }

  /** Ends early when the sharing ends. */
  async #pause(ms: number): Promise<void> {
    await delay(this.#options.runtime, ms, this.#signal).catch(() => undefined);
  }
}
