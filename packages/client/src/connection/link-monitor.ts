import type { Runtime, Timer } from '@flotilla/runtime';

/** What a link waits for: answers to requests, or only events of watches. */
export type Waiting = 'answers' | 'events';

/** What a pulse needs of its link. */
export interface PulseHost {
  /** Undefined: nothing is in flight. */
  waiting(): Waiting | undefined;
  /** Asks the node for a sign of life; `heard` tells of the answer. */
  ping(): void;
  /** The node does not answer, though its connection is open: it is frozen, or cut off. */
  fellSilent(): void;
  /** A silent node was heard again. */
  woke(): void;
  /** The node was silent for so long that its connection is not worth keeping. */
  lost(): void;
}

/**
 * A node is asked for a sign of life once it was silent for this long, in ms. Events may be rare: idle watches must
 * cost little.
 */
const PATIENCE_MS: { readonly [W in Waiting]: number } = { answers: 400, events: 3_000 };
/** A live node answers within this long, in ms. */
const ANSWER_MS = 600;
/** A connection that carries nothing for this long is broken, in ms. */
const KEEP_MS = 15_000;

/**
 * Finds out that a node stopped answering while something waits for it. An open connection says nothing about that: the
 * operating system keeps it open for a process that is frozen, and for a while for a machine that is gone.
 */
export class LinkPulse {
  /** The node did not answer, and was not heard since. */
  isSilent = false;
  readonly #runtime: Runtime;
  readonly #host: PulseHost;
  #timer: Timer | undefined;
  #dueAt = 0;
  /** What the timer was set for. */
  #waiting: Waiting = 'events';
  /** Since when silence counts. */
  #since = 0;
  #askedAt: number | undefined;

  constructor(runtime: Runtime, host: PulseHost) {
    this.#runtime = runtime;
    this.#host = host;
  }

  /** Something waits for the node. */
  expect(waiting: Waiting): void {
    if (this.#timer !== undefined && (waiting === 'events' || this.#waiting === 'answers')) return;
    if (this.isSilent || this.#askedAt !== undefined) return;
    this.#waiting = waiting;
    this.#since = this.#runtime.now();
    this.#lookIn(PATIENCE_MS[waiting]);
  }

  /** A message arrived from the node. */
  heard(): void {
    this.#since = this.#runtime.now();
    this.#askedAt = undefined;
    if (!this.isSilent) return;
    this.isSilent = false;
    this.#lookIn(PATIENCE_MS.answers);
    this.#host.woke();
  }

  /** The connection is gone. */
  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#askedAt = undefined;
    this.isSilent = false;
  }

  #lookIn(ms: number): void {
    this.#timer?.cancel();
    this.#dueAt = this.#runtime.now() + ms;
    this.#timer = this.#runtime.setTimer(ms, () => this.#look());
  }

  #look(): void {
    this.#timer = undefined;
    if (this.isSilent) return this.#host.lost();
    const waiting = this.#host.waiting();
    if (waiting === undefined) return;
    this.#waiting = waiting;
    const now = this.#runtime.now();
    // After a pause of this process, answers may still be unread.
    const stoodStill = now - this.#dueAt > ANSWER_MS / 2;
    const quietMs = PATIENCE_MS[waiting] - (now - this.#since);
    // Below one ms a timer may go off without the clock having moved.
    if (this.#askedAt === undefined && quietMs >= 1) return this.#lookIn(quietMs);
    if (this.#askedAt === undefined || stoodStill) {
      this.#askedAt = now;
      this.#lookIn(ANSWER_MS);
      return this.#host.ping();
    }
    this.isSilent = true;
    this.#lookIn(KEEP_MS);
    this.#host.fellSilent();
  }
}
