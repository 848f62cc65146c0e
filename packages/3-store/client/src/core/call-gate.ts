/** Lets a server that lends its client to a program finish the program's calls before it stops. */
export interface CallGate {
  /** @throws {FlotillaError} Shutdown, with a definite outcome, once the stop has begun */
  checkOpen(): void;
  /** Runs a call that the stop waits for, or rejects as `checkOpen` throws. */
  run<T>(call: () => Promise<T>): Promise<T>;
  /** Runs code of the program that the stop waits for. The calls that this code makes pass also during the stop. */
  admitCallsOf<T>(work: () => T): T;
}
