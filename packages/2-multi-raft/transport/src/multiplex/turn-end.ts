/**
 * Queued data is sent after this many rounds of microtasks without new data. An async function that returns a promise
 * takes three.
 */
const QUIET_ROUNDS = 4;
/** Node's `queueMicrotask` creates an async resource for each call. A promise is several times cheaper. */
const RESOLVED = Promise.resolve();

/**
 * Detects the end of a turn: a few rounds of microtasks in which nothing was queued. Promise continuations of one event
 * can thus share a message.
 */
export class TurnEnd {
  readonly #enough: () => boolean;
  readonly #ended: () => void;
  readonly #onMicrotask = (): void => this.#check();
  #scheduled = false;
  /** Increases with everything that is queued. */
  #queued = 0;
  #queuedSeen = 0;
  #quietRounds = 0;

  /** @param enough Whether enough is queued to send without waiting. */
  constructor(enough: () => boolean, ended: () => void) {
    this.#enough = enough;
    this.#ended = ended;
  }

  /** Whether the end of the turn is awaited. */
  get scheduled(): boolean {
    return this.#scheduled;
  }

  /** Something was queued. */
  queued(): void {
    this.#queued++;
    if (this.#scheduled) return;
    this.#scheduled = true;
    this.#queuedSeen = this.#queued;
    this.#quietRounds = 0;
    void RESOLVED.then(this.#onMicrotask);
  }

  #check(): void {
    this.#quietRounds = this.#queued === this.#queuedSeen ? this.#quietRounds + 1 : 0;
    if (this.#quietRounds < QUIET_ROUNDS && !this.#enough()) {
      this.#queuedSeen = this.#queued;
      void RESOLVED.then(this.#onMicrotask);
      return;
    }
    this.#scheduled = false;
    this.#ended();
  }
}
