import { type FlotillaError, timedOut } from '@flotilla/errors/internal';

/** Receives the outcome of a leadership transfer. */
export interface TransferSink {
  /** Another node leads. */
  done(leader: number): void;
  failed(error: FlotillaError): void;
}

interface Transfer {
  readonly to: number;
  readonly askedAt: number;
  readonly sink: TransferSink;
}

/** Leadership transfers of one group that wait for another leader to be known (thesis, section 3.10). */
export class LeadershipTransfers {
  readonly #group: number;
  #waiting: Transfer[] = [];

  constructor(group: number) {
    this.#group = group;
  }

  get size(): number {
    return this.#waiting.length;
  }

  /** Adds a transfer that began at `tick`. */
  add(to: number, tick: number, sink: TransferSink): void {
    this.#waiting.push({ to, askedAt: tick, sink });
  }

  /** Completes all transfers, because another node leads. */
  completeAll(leader: number): void {
    for (const { sink } of this.#waiting.splice(0)) sink.done(leader);
  }

  /** Fails the transfers that began at or before `tick`. The core aborts a transfer after an election timeout. */
  failExpired(tick: number, waitedMs: number): void {
    if (this.#waiting.length === 0) return;
    const late = this.#waiting.filter((transfer) => transfer.askedAt <= tick);
    this.#waiting = this.#waiting.filter((transfer) => transfer.askedAt > tick);
    for (const { sink, to } of late) sink.failed(this.#timedOut(to, waitedMs));
  }

  failAll(error: () => FlotillaError): void {
    for (const { sink } of this.#waiting.splice(0)) sink.failed(error());
  }

  #timedOut(to: number, ms: number): FlotillaError {
    return timedOut('transfer leadership', ms, {
      message: `leadership of group ${this.#group} did not move to node ${to} in time: it may be down, or too far behind`,
      outcome: 'unknown',
    });
  }
}
