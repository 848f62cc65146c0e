import { check, FUNCTION, invalidConfig, isFlotillaError, type Rule, unreachable } from '@flotilla/errors/internal';
import { formatAddress, parseAddress, type ParsedAddress, withPort } from '../address/address.js';
import type { TransportMetrics } from '../observe.js';
import type { Connection, Listener, Transport } from '../transport.js';
import { Acceptor, bindFailed, type ListenOptions } from './acceptor.js';
import { type CarrierOptions, KEEP_ALIVE_DEFAULT, multiplexOptions } from './carrier-options.js';
import type { DialOptions } from './dialled-connections.js';
import { ListeningTransport } from './endpoints.js';
import { abortError, asError } from './errors.js';
import type { MessageSocket } from './message-socket.js';
import type { MultiplexOptions } from './options.js';

const SCHEMES: Rule = {
  must: "be a list of schemes in lower case and with their colon, such as ['tcp:']",
  holds: (value) => Array.isArray(value) && value.length > 0 && value.every((one) => /^[a-z][a-z\d+.-]*:$/.test(one)),
};

/** A valid address with one of the carrier's schemes. */
export interface CarrierAddress extends ParsedAddress {
  /** The whole address in canonical form. It is the `remote.address` of a dialled socket. */
  readonly url: string;
  readonly port: number;
}

/** A bound address of a carrier. */
export interface CarrierListener {
  /** The port that was bound, which differs from the requested one if that was 0. */
  readonly port: number;
  /** Stops accepting. Called once; the sockets that were accepted are closed at the same time. */
  close(): void | Promise<void>;
}

/** What differs from one transport to the next: how sockets come about. */
export interface Carrier {
  /** The schemes of its addresses, in lower case and with their colon, such as `tcp:`. */
  readonly schemes: readonly string[];
  /**
   * Binds the address, and passes each incoming socket to `accept`. An error with the code `EADDRINUSE` is reported as
   * AddressInUse, a FlotillaError as it is, and any other as InvalidConfig.
   */
  listen(address: CarrierAddress, accept: (socket: MessageSocket) => void): Promise<CarrierListener>;
  /**
   * Opens one socket. The signal fires if the socket is no longer wanted. A FlotillaError is reported as it is, and any
   * other error as Unreachable.
   */
  connect(address: CarrierAddress, signal: AbortSignal): Promise<MessageSocket>;
}

/**
 * Makes a transport of anything that carries whole messages in order. It adds handshakes, frames, requests, streams,
 * flow control, keep-alive, limits and typed errors. It neither encrypts nor authenticates: that is up to the carrier.
 *
 * @throws {FlotillaError} InvalidArgument for an incomplete carrier, InvalidConfig for a bad option
 */
export function carrierTransport(
  carrier: Carrier,
  options: CarrierOptions = {},
): Transport & { readonly metrics: Readonly<TransportMetrics> } {
  check('carrier.schemes', carrier?.schemes, SCHEMES);
  for (const method of ['listen', 'connect'] as const) check(`carrier.${method}`, carrier[method], FUNCTION);
  return new CarrierTransport(carrier, multiplexOptions(options, KEEP_ALIVE_DEFAULT));
}

class CarrierTransport extends ListeningTransport<Listener> implements Transport {
  readonly schemes: readonly string[];
  readonly #carrier: Carrier;
  readonly #options: MultiplexOptions;

  constructor(carrier: Carrier, options: MultiplexOptions) {
    super(options);
    this.schemes = [...carrier.schemes];
    this.#carrier = carrier;
    this.#options = options;
  }

  async listen(text: string, options: ListenOptions): Promise<Listener> {
    const address = this.#parse(text);
    return this.endpoints.listen(address.url, async () => {
      const connections = new Acceptor(this.#options, options);
      const bound = await this.#bind(address, connections);
      const closeAll = async (): Promise<void> => {
        await Promise.all([connections.close(), bound.close()]);
        this.endpoints.listeners.delete(listener);
      };
      let closing: Promise<void> | undefined;
      const close = (): Promise<void> => (closing ??= closeAll());
      const url = bound.port === address.port ? address.url : withPort(address, bound.port);
      const listener: Listener = { address: url, close, [Symbol.asyncDispose]: close };
      return listener;
    });
  }

  async #bind(address: CarrierAddress, connections: Acceptor): Promise<CarrierListener> {
    try {
      return await this.#carrier.listen(address, (socket) => connections.add(socket));
    } catch (thrown) {
      if (isFlotillaError(thrown)) throw thrown;
      const error = asError(thrown);
      throw bindFailed(address.url, error, 'code' in error && error.code === 'EADDRINUSE');
    }
  }

  async dial(text: string, options: DialOptions): Promise<Connection> {
    const address = this.#parse(text);
    return this.endpoints.dialled.dial(address.url, options, (signal) => this.#connectUntilAborted(address, signal));
  }

  /**
   * Not every carrier can cancel an attempt. The dial then ends in time all the same, and a late socket is destroyed.
   */
  #connectUntilAborted(address: CarrierAddress, signal: AbortSignal): Promise<MessageSocket> {
    const aborted = (): Error => abortError(`dialling ${address.url}`, signal);
    return new Promise((resolve, reject) => {
      signal.addEventListener('abort', () => reject(aborted()));
      this.#connect(address, signal)
        .then((socket) => (signal.aborted ? socket.destroy(aborted()) : resolve(socket)))
        .catch(reject);
    });
  }

  async #connect(address: CarrierAddress, signal: AbortSignal): Promise<MessageSocket> {
    try {
      return await this.#carrier.connect(address, signal);
    } catch (cause) {
      if (isFlotillaError(cause)) throw cause;
      throw unreachable(address.url, `cannot connect to ${address.url}: ${asError(cause).message}`, { cause });
    }
  }

  #parse(text: string): CarrierAddress {
    const parsed = parseAddress(text);
    if (!this.schemes.includes(parsed.scheme)) {
      throw invalidConfig('address', `must begin with ${this.schemes.join(' or ')}, got ${text}`);
    }
    return { ...parsed, url: formatAddress(parsed), port: parsed.port ?? 0 };
  }
}
