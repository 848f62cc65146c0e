import type { Connection, Listener, RemoteIdentity, Transport, TransportMetrics } from '@flotilla/transport';
import { Acceptor, ListeningTransport, type ListenOptions } from '@flotilla/transport/internal';
import type { CarrierOptions, DialOptions, KeepAlive, MultiplexOptions } from '@flotilla/transport/multiplex';
import {
  formatAddress,
  invalidOption,
  KEEP_ALIVE_DEFAULT,
  multiplexOptions,
  parseAddress,
} from '@flotilla/transport/internal/multiplex';
import { PortMessageSocket } from './port-message-socket.js';
import type { PortRendezvous } from './rendezvous.js';

/** Options for `messagePortTransport`. */
export interface MessagePortTransportOptions extends CarrierOptions {
  /** Finds listeners by name: `hubRendezvous` or `broadcastRendezvous`. Closed together with the transport. */
  readonly rendezvous: PortRendezvous;
  /** How vanished contexts are detected (default: probed after 5 s of silence, broken after three more intervals). */
  readonly keepAlive?: KeepAlive | 'off';
}

/** A transport between contexts of one browser, or threads of one process. */
export interface MessagePortTransport extends Transport {
  readonly metrics: Readonly<TransportMetrics>;
}

/**
 * Creates a transport over message ports with the scheme `port:`. Addresses are `port://name`, with the names of the
 * rendezvous.
 *
 * @throws {FlotillaError} InvalidConfig
 */
export function messagePortTransport(options: MessagePortTransportOptions): MessagePortTransport {
  return new PortTransport(options.rendezvous, multiplexOptions(options, KEEP_ALIVE_DEFAULT));
}

class PortTransport extends ListeningTransport<Listener> implements MessagePortTransport {
  readonly schemes: readonly string[] = ['port:'];
  readonly #rendezvous: PortRendezvous;
  readonly #options: MultiplexOptions;

  constructor(rendezvous: PortRendezvous, options: MultiplexOptions) {
    super(options);
    this.#rendezvous = rendezvous;
    this.#options = options;
  }

  async listen(address: string, options: ListenOptions): Promise<Listener> {
    const { name, url } = portAddress(address);
    return this.endpoints.listen(url, async () => {
      const connections = new Acceptor(this.#options, options);
      const listening = await this.#rendezvous.listen(name, (port, from) => {
        connections.add(new PortMessageSocket(port, identity(`port://${from}`), this.metrics));
      });
      const close = (): Promise<void> => {
        listening.close();
        this.endpoints.listeners.delete(listener);
        return connections.close();
      };
      const listener: Listener = { address: url, close, [Symbol.asyncDispose]: close };
      return listener;
    });
  }

  async dial(address: string, options: DialOptions): Promise<Connection> {
    const { name, url } = portAddress(address);
    return this.endpoints.dialled.dial(url, options, async (signal) => {
      const port = await this.#rendezvous.connect(name, signal);
      return new PortMessageSocket(port, identity(url), this.metrics);
    });
  }

  override async close(): Promise<void> {
    await super.close();
    this.#rendezvous.close();
  }
}

/** A port connects contexts of one browser or process, so it is local to this computer. */
function identity(address: string): RemoteIdentity {
  return { address, tls: undefined, loopback: true };
}

/** @throws {FlotillaError} InvalidArgument; InvalidConfig for another scheme or a port number */
function portAddress(text: string): { readonly name: string; readonly url: string } {
  const parsed = parseAddress(text);
  if (parsed.scheme !== 'port:') throw invalidOption('address', `must have the form port://name, got ${text}`);
  if (parsed.port !== undefined) throw invalidOption('address', `must have no port number, got ${text}`);
  return { name: parsed.host, url: formatAddress(parsed) };
}
