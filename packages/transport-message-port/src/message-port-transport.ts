import type { Runtime } from '@flotilla/runtime';
import type {
  Connection,
  Handshake,
  Listener,
  RemoteIdentity,
  Transport,
  TransportEvent,
  TransportLimits,
  TransportMetrics,
} from '@flotilla/transport';
import {
  ConnectionSet,
  type DialOptions,
  Endpoints,
  formatAddress,
  invalidConfig,
  type KeepAlive,
  multiplexOptions,
  type MultiplexOptions,
  overloaded,
  parseAddress,
} from '@flotilla/transport/multiplex';
import type { PortLike } from './port.js';
import { PortMessageSocket } from './port-message-socket.js';
import type { PortListening, PortRendezvous } from './rendezvous.js';

/** Options for `messagePortTransport`. */
export interface MessagePortTransportOptions {
  /** Default: the system's runtime. */
  readonly runtime?: Runtime;
  /** Finds listeners by name: `hubRendezvous` or `broadcastRendezvous`. Closed together with the transport. */
  readonly rendezvous: PortRendezvous;
  readonly limits?: Partial<TransportLimits>;
  /** How vanished contexts are detected (default: probed after 5 s of silence, broken after three more intervals). */
  readonly keepAlive?: KeepAlive | 'off';
  /** Called for events worth logging. */
  readonly observe?: (event: TransportEvent) => void;
}

/** A transport between contexts of one browser, or threads of one process. */
export interface MessagePortTransport extends Transport {
  readonly metrics: Readonly<TransportMetrics>;
}

const KEEP_ALIVE_DEFAULT: KeepAlive = { intervalMs: 5_000, missedMax: 3 };

/**
 * Creates a transport over message ports with the scheme `port:`. Addresses are `port://name`, with the names of the
 * rendezvous.
 *
 * @throws {FlotillaError} InvalidConfig
 */
export function messagePortTransport(options: MessagePortTransportOptions): MessagePortTransport {
  return new PortTransport(options.rendezvous, multiplexOptions(options, KEEP_ALIVE_DEFAULT));
}

class PortTransport implements MessagePortTransport {
  readonly schemes: readonly string[] = ['port:'];
  readonly metrics: TransportMetrics;
  readonly #rendezvous: PortRendezvous;
  readonly #options: MultiplexOptions;
  readonly #endpoints: Endpoints<PortListener>;

  constructor(rendezvous: PortRendezvous, options: MultiplexOptions) {
    this.#rendezvous = rendezvous;
    this.metrics = options.metrics;
    this.#options = options;
    this.#endpoints = new Endpoints(options);
  }

  async listen(
    address: string,
    options: { readonly handshake: Handshake; accept(connection: Connection): void },
  ): Promise<Listener> {
    const { name, url } = portAddress(address);
    return this.#endpoints.listen(url, async () => {
      const listener = new PortListener(url, this.#options, options, () => this.#endpoints.listeners.delete(listener));
      listener.open(await this.#rendezvous.listen(name, (port, from) => listener.accept(port, from)));
      return listener;
    });
  }

  async dial(address: string, options: DialOptions): Promise<Connection> {
    const { name, url } = portAddress(address);
    return this.#endpoints.dialled.dial(url, options, async (signal) => {
      const port = await this.#rendezvous.connect(name, signal);
      return new PortMessageSocket(port, identity(url), this.metrics);
    });
  }

  async close(): Promise<void> {
    await this.#endpoints.close();
    this.#rendezvous.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

class PortListener implements Listener {
  readonly address: string;
  readonly #options: MultiplexOptions;
  readonly #accepting: { readonly handshake: Handshake; accept(connection: Connection): void };
  readonly #connections: ConnectionSet;
  readonly #closed: () => void;
  #listening: PortListening | undefined;

  constructor(
    address: string,
    options: MultiplexOptions,
    accepting: { readonly handshake: Handshake; accept(connection: Connection): void },
    closed: () => void,
  ) {
    this.address = address;
    this.#options = options;
    this.#accepting = accepting;
    this.#closed = closed;
    this.#connections = new ConnectionSet(options);
  }

  open(listening: PortListening): void {
    this.#listening = listening;
  }

  accept(port: PortLike, from: string): void {
    const { limits, metrics } = this.#options;
    const socket = new PortMessageSocket(port, identity(`port://${from}`), metrics);
    if (this.#connections.size >= limits.connectionsMax) {
      metrics.connectionsRefused++;
      return socket.destroy(overloaded(`connections of ${this.address}`, limits.connectionsMax));
    }
    this.#connections.accept(socket, {
      handshake: this.#accepting.handshake,
      timeoutMs: limits.handshakeTimeoutMs,
      accept: (connection) => this.#accepting.accept(connection),
    });
  }

  close(): Promise<void> {
    this.#listening?.close();
    this.#closed();
    return this.#connections.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/** A port connects contexts of one browser or process, so it is local to this machine. */
function identity(address: string): RemoteIdentity {
  return { address, tls: undefined, loopback: true };
}

/** @throws {FlotillaError} InvalidArgument; InvalidConfig for another scheme or a port number */
function portAddress(text: string): { readonly name: string; readonly url: string } {
  const parsed = parseAddress(text);
  if (parsed.scheme !== 'port:') throw invalidConfig('address', `must have the form port://name, got ${text}`);
  if (parsed.port !== undefined) throw invalidConfig('address', `must have no port number, got ${text}`);
  return { name: parsed.host, url: formatAddress(parsed) };
}
