import type { TransportMetrics } from '../observe.js';
import type { Connection, Listener, Transport } from '../transport.js';
import { invalidOption } from './carrier-options.js';
import type { BasicDialledConnections, DialOptions } from './dialled-connections.js';
import type { MultiplexOptions } from './options.js';

/** What transports in web pages have in common: a page can only dial, and the browser manages its certificates. */
export abstract class PageTransport implements Transport {
  abstract readonly schemes: readonly string[];
  readonly metrics: Readonly<TransportMetrics>;
  protected readonly connections: BasicDialledConnections;

  constructor(options: MultiplexOptions, connections: BasicDialledConnections) {
    this.metrics = options.metrics;
    this.connections = connections;
  }

  abstract dial(address: string, options: DialOptions): Promise<Connection>;

  /** Always rejects. */
  listen(address: string): Promise<Listener> {
    return Promise.reject(invalidOption('listen', `a page can only dial, not listen on ${address}`));
  }

  /** Always throws. */
  reloadTls(_tls: { readonly cert: string }): void {
    throw invalidOption('tls', 'must be omitted in pages: the browser manages certificates');
  }

  close(): Promise<void> {
    return this.connections.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
