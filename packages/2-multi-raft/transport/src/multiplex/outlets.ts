import type { TransportMetrics } from '../observe.js';
import type { FlowControl, FlowHost } from './flow-control.js';
import { Outlet, type OutletOwner, type OutletChannel } from './outlet.js';
import { UNSENT_BYTES_MAX } from './pieces.js';
import { TurnEnd } from './turn-end.js';

/** Callbacks from the outlets to their connection. */
export interface OutletEvents {
  /** Something was sent, or there was nothing to send. */
  sent(): void;
  /** The other side sends without reading. The connection must be broken. */
  overflowed(error: Error): void;
}

/**
 * The outlets of a connection. Data queued in a turn is sent at its end, in one message per outlet, or in several if
 * its channel prefers short ones.
 */
export class Outlets implements OutletOwner {
  readonly metrics: TransportMetrics;
  readonly flowHost: FlowHost;
  readonly #events: OutletEvents;
  readonly #outlets = new Set<Outlet>();
  /** Outlets with data that was queued in this turn. */
  #scheduled: Outlet[] = [];
  readonly #turnEnd: TurnEnd;
  #stopped = false;

  constructor(metrics: TransportMetrics, flowHost: FlowHost, events: OutletEvents) {
    this.flowHost = flowHost;
    this.metrics = metrics;
    this.#events = events;
    this.#turnEnd = new TurnEnd(
      () => this.#scheduledBytes >= UNSENT_BYTES_MAX,
      () => this.#sendScheduled(),
    );
  }

  /** Creates an outlet for a socket or channel. */
  add(channel: OutletChannel): Outlet {
    const outlet = new Outlet(channel, this);
    this.#outlets.add(outlet);
    return outlet;
  }

  /** The most that all of them could write now, in bytes. */
  get pendingBytes(): number {
    let bytes = 0;
    for (const outlet of this.#outlets) bytes += outlet.pendingBytes;
    return bytes;
  }

  get flows(): FlowControl[] {
    return Array.from(this.#outlets, (outlet) => outlet.flow);
  }

  get #scheduledBytes(): number {
    let bytes = 0;
    for (const outlet of this.#scheduled) bytes += outlet.pendingBytes;
    return bytes;
  }

  sendAtEndOfTurn(outlet: Outlet): void {
    if (this.#stopped) return;
    if (!outlet.isScheduled) this.#schedule(outlet);
    this.#turnEnd.queued();
  }

  sendWithNext(outlet: Outlet): void {
    if (this.#stopped || outlet.isScheduled) return;
    this.#schedule(outlet);
    this.flowHost.runtime.nextTurn(() => {
      if (outlet.isScheduled) this.#turnEnd.queued();
    });
  }

  #schedule(outlet: Outlet): void {
    outlet.isScheduled = true;
    this.#scheduled.push(outlet);
  }

  /** Sends all that is queued, without waiting for room on the link. */
  flush(): void {
    for (const outlet of this.#outlets) {
      outlet.flow.stop();
      this.sendAtEndOfTurn(outlet);
    }
  }

  /** Sends what an outlet has, without a callback. If it is scheduled, it finds less to send at the end of the turn. */
  sendNow(outlet: Outlet): void {
    if (!this.#stopped) outlet.send();
  }

  /** The channel of an outlet has room again. */
  roomAgain(outlet: Outlet): void {
    if (this.#stopped || outlet.isScheduled) return;
    outlet.send();
    this.#events.sent();
  }

  #sendScheduled(): void {
    if (this.#stopped) return;
    const scheduled = this.#scheduled;
    this.#scheduled = [];
    for (const outlet of scheduled) {
      outlet.isScheduled = false;
      outlet.send();
    }
    this.#events.sent();
  }

  overflowed(error: Error): void {
    this.#events.overflowed(error);
  }

  remove(outlet: Outlet): void {
    this.#outlets.delete(outlet);
  }

  /** Stops sending. */
  stop(): void {
    this.#stopped = true;
    for (const outlet of this.#outlets) outlet.flow.stop();
  }
}
