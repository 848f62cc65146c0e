import type { TransportMetrics } from '../observe.js';
import type { FlowControl } from './flow-control.js';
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
  readonly flow: FlowControl;
  readonly #events: OutletEvents;
  readonly #outlets = new Set<Outlet>();
  /** Outlets with data that was queued in this turn. */
  #scheduled: Outlet[] = [];
  readonly #turnEnd: TurnEnd;
  #stopped = false;

  constructor(metrics: TransportMetrics, flow: FlowControl, events: OutletEvents) {
    this.flow = flow;
    this.metrics = metrics;
    this.#events = events;
    this.#turnEnd = new TurnEnd(
      () => this.#scheduledBytes >= UNSENT_BYTES_MAX,
      () => this.#sendScheduled(),
    );
  }

  /** Creates an outlet for a socket, and then one for each of its channels. */
  add(channel: OutletChannel): Outlet {
    const outlet = new Outlet(channel, this, this.#outlets.size === 0);
    this.#outlets.add(outlet);
    return outlet;
  }

  /** The most that all of them could write now, in bytes. */
  get pendingBytes(): number {
    let bytes = 0;
    for (const outlet of this.#outlets) bytes += outlet.pendingBytes;
    return bytes;
  }

  get #scheduledBytes(): number {
    let bytes = 0;
    for (const outlet of this.#scheduled) bytes += outlet.pendingBytes;
    return bytes;
  }

  woken(outlet: Outlet): void {
    if (this.#stopped) return;
    if (!outlet.isScheduled) {
      outlet.isScheduled = true;
      this.#scheduled.push(outlet);
    }
    this.#turnEnd.queued();
  }

  /** The link has room again, or an acknowledgement is due. */
  wakeAll(): void {
    for (const outlet of this.#outlets) this.woken(outlet);
  }

  /** The channel of an outlet has room again. */
  roomAgain(outlet: Outlet): void {
    if (this.#stopped || outlet.isScheduled) return;
    this.#send([outlet]);
  }

  #sendScheduled(): void {
    if (this.#stopped) return;
    const scheduled = this.#scheduled;
    this.#scheduled = [];
    for (const outlet of scheduled) outlet.isScheduled = false;
    this.#send(scheduled);
  }

  /** The outlets share one link, so they take turns with their messages. */
  #send(outlets: Outlet[]): void {
    for (let outlet = outlets.shift(); outlet !== undefined && !this.#stopped; outlet = outlets.shift()) {
      if (!outlet.send()) continue;
      outlets.push(outlet);
      // The room may not last for a whole round. Then the outlets that missed their turn start the next one.
      if (this.#outlets.size > 1 && this.#outlets.delete(outlet)) this.#outlets.add(outlet);
    }
    this.#events.sent();
  }

  overflowed(error: Error): void {
    this.#events.overflowed(error);
  }

  emptied(outlet: Outlet): void {
    this.#outlets.delete(outlet);
  }

  /** Stops sending. */
  stop(): void {
    this.#stopped = true;
  }
}
