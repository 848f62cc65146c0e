import { untilAborted } from '@flotilla/client/internal';
import type { PointAnswer } from '@flotilla/protocol/internal';

type Answer = (answer: PointAnswer) => void;

/** The callers that wait for a point from this member. */
export class PointRequests {
  /** Those that came after the current run began. That run may have found its moment already. */
  readonly #waiting = new Set<Answer>();
  readonly #served = new Set<Answer>();
  #arrival = new AbortController();

  /** Aborts when a request waits for the next run. */
  get arrival(): AbortSignal {
    return this.#arrival.signal;
  }

  /** Whether a caller waits for the point of the current run. */
  get isServing(): boolean {
    return this.#served.size > 0;
  }

  /** Rejects only with the reason of the signal. */
  async add(signal: AbortSignal): Promise<PointAnswer> {
    const { promise, resolve } = Promise.withResolvers<PointAnswer>();
    this.#waiting.add(resolve);
    this.#arrival.abort();
    try {
      return await untilAborted(promise, signal);
    } finally {
      this.#waiting.delete(resolve);
      this.#served.delete(resolve);
      this.#rearm();
    }
  }

  beginRun(): void {
    for (const answer of this.#waiting) this.#served.add(answer);
    this.#waiting.clear();
    this.#rearm();
  }

  /** Answers the requests that came before the current run began. */
  answerServed(answer: PointAnswer): void {
    for (const resolve of this.#served) resolve(answer);
    this.#served.clear();
  }

  answerAll(answer: PointAnswer): void {
    this.beginRun();
    this.answerServed(answer);
  }

  #rearm(): void {
    if (this.#waiting.size === 0 && this.#arrival.signal.aborted) this.#arrival = new AbortController();
  }
}
