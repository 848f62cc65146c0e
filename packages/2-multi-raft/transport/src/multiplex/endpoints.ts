import type { TransportMetrics } from '../observe.js';
import type { Listener } from '../transport.js';
import { ConnectionSet } from './connection-set.js';
import { transportClosed } from './errors.js';
import type { MultiplexOptions } from './options.js';

/** Everything that a transport opened: its dialled connections and its listeners. They are closed together. */
export class Endpoints<L extends Listener> {
  readonly dialled: ConnectionSet;
  readonly listeners: Set<L> = new Set();
  #isOpen = true;

  constructor(options: MultiplexOptions) {
    this.dialled = new ConnectionSet(options);
  }

  /**
   * Adds the listener that `open` creates. A listener that stops must remove itself from `listeners`.
   *
   * @throws {FlotillaError} Shutdown if the transport is closed, or is closed before the listener is open
   */
  async listen(url: string, open: () => Promise<L>): Promise<L> {
    if (!this.#isOpen) throw transportClosed(`listening on ${url}`);
    const listener = await open();
    if (!this.#isOpen) {
      await listener.close();
      throw transportClosed(`listening on ${url}`);
    }
    this.listeners.add(listener);
    return listener;
  }

  async close(): Promise<void> {
    this.#isOpen = false;
    await Promise.all([this.dialled.close(), ...[...this.listeners].map((listener) => listener.close())]);
  }
}

/** What transports that can both listen and dial have in common. */
export abstract class ListeningTransport<L extends Listener> {
  readonly metrics: TransportMetrics;
  protected readonly endpoints: Endpoints<L>;

  constructor(options: MultiplexOptions) {
    this.metrics = options.metrics;
    this.endpoints = new Endpoints(options);
  }

  close(): Promise<void> {
    return this.endpoints.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
