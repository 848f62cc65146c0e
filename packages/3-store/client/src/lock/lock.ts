/** A lock that is held. Its holder keeps it by keeping the process alive and connected. */
export interface Lock extends AsyncDisposable {
  readonly name: string;
  /**
   * The fencing token: higher than that of every earlier holder. Send it with each protected request. A store that
   * refuses lower numbers than it has seen is safe from holders that were paused and do not know yet that they lost the
   * lock.
   */
  readonly token: number;
  /** Id of the lease that the lock is built on. */
  readonly lease: number;
  /**
   * Aborts when the lock is lost, but not on `release`. Reading `aborted` checks the clock, so a paused process learns
   * of the loss before it continues.
   */
  readonly signal: AbortSignal;
  /** Time until `signal` aborts unless another keep-alive succeeds, in ms. 0 once the lock is lost or released. */
  readonly remainingMs: number;
  /**
   * Passes the lock to the next waiter. Never rejects: a lock that cannot be released now is free after its time to
   * live.
   */
  release(): Promise<void>;
}
