import type { Runtime, Timer } from '@flotilla/runtime';

/** A connection with watches or long polls. */
export interface WaitingClient {
  /** Sends a sign of life, which includes the progress of the watches if that is due. */
  sendHeartbeat(isProgressDue: boolean): void;
}

/**
 * One timer for all connections that wait for events. Each gets two heartbeats in an interval of progress. With the
 * default interval, a client hears its server before it would ping it, which costs the server several times as much.
 */
export class WaitingClients {
  readonly #runtime: Runtime;
  readonly #heartbeatMs: number;
  readonly #clients = new Set<WaitingClient>();
  #timer: Timer | undefined;

  constructor(runtime: Runtime, progressIntervalMs: number) {
    this.#runtime = runtime;
    this.#heartbeatMs = progressIntervalMs / 2;
  }

  add(client: WaitingClient): void {
    this.#clients.add(client);
    if (this.#timer === undefined) this.#schedule(false);
  }

  delete(client: WaitingClient): void {
    this.#clients.delete(client);
    if (this.#clients.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #schedule(isProgressDue: boolean): void {
    this.#timer = this.#runtime.setTimer(this.#heartbeatMs, () => {
      this.#schedule(!isProgressDue);
      for (const client of this.#clients) client.sendHeartbeat(isProgressDue);
    });
  }
}
