/** Options for `KeepAlive`. */
export interface KeepAliveOptions {
  readonly idleTimeoutMs: number;
  readonly keepAliveMs: number;
  ping(): void;
  /** Nothing was received for `idleTimeoutMs`. */
  idle(): void;
}

/**
 * Pings a silent peer and detects a lost one. If this process was paused itself (a stopped machine, a hidden page, a
 * busy loop), it first sends another ping.
 */
export class KeepAlive {
  readonly #options: KeepAliveOptions;
  readonly #everyMs: number;
  readonly #timer: ReturnType<typeof setInterval>;
  #heardAt = performance.now();
  #checkedAt = performance.now();

  constructor(options: KeepAliveOptions) {
    this.#options = options;
    this.#everyMs = Math.max(1, Math.min(options.keepAliveMs, options.idleTimeoutMs / 4));
    this.#timer = setInterval(() => this.#check(), this.#everyMs);
  }

  /** Something was received. */
  heard(): void {
    this.#heardAt = performance.now();
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  #check(): void {
    const now = performance.now();
    const stoodStill = now - this.#checkedAt > this.#everyMs * 3 + 100;
    this.#checkedAt = now;
    // Data that arrived during the pause is still unread, and no pings were sent.
    if (stoodStill) this.#heardAt = Math.max(this.#heardAt, now - this.#options.idleTimeoutMs / 2);
    const silence = now - this.#heardAt;
    if (silence >= this.#options.idleTimeoutMs) this.#options.idle();
    else if (silence >= this.#options.keepAliveMs / 2) this.#options.ping();
  }
}
