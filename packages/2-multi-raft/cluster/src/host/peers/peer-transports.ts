import { parseAddress } from '@flotilla/routing/internal';
import { type Runtime, withDeadline } from '@flotilla/runtime';
import type { Connection, Handshake, Listener, Transport } from '@flotilla/transport';
import { cannotDial, dialTimeout, noTransport } from './link-errors.js';

const DIAL_TIMEOUT_MS = 5_000;
/** The most addresses of one name that count. It is twice what the largest cluster has with both versions of IP. */
const NAME_ADDRESSES_MAX = 256;

/** The transports of this node. The scheme of an address selects one. */
export class PeerTransports {
  readonly #runtime: Runtime;
  readonly #byScheme = new Map<string, Transport>();

  constructor(runtime: Runtime, transports: readonly Transport[]) {
    this.#runtime = runtime;
    for (const transport of transports) {
      for (const scheme of transport.schemes) this.#byScheme.set(scheme, transport);
    }
  }

  /** Whether there is a transport for the address. */
  supports(address: string): boolean {
    return this.#transportFor(address) !== undefined;
  }

  /** Listens on an address. @throws AddressInUse, InvalidConfig */
  listen(
    address: string,
    accepting: { readonly handshake: Handshake; accept(connection: Connection): void },
  ): Promise<Listener> {
    const transport = this.#transportFor(address);
    return transport === undefined ? Promise.reject(noTransport(address)) : transport.listen(address, accepting);
  }

  /**
   * The IP addresses that the name in an address has now, in an order that is the same on all nodes. Empty if it has no
   * name that could stand for several servers. @throws Unreachable, Timeout, Aborted
   */
  async resolve(address: string, signal: AbortSignal): Promise<readonly string[]> {
    const transport = this.#transportFor(address);
    const resolve = transport?.resolve?.bind(transport);
    const { kind, host, port } = parseAddress(address);
    if (resolve === undefined || kind !== 'name' || host === 'localhost' || port === 0) return [];
    const deadline = { ms: DIAL_TIMEOUT_MS, signal, expired: () => dialTimeout(address, DIAL_TIMEOUT_MS) };
    const ips = await withDeadline(this.#runtime, deadline, () => resolve(address));
    return [...new Set(ips)].sort().slice(0, NAME_ADDRESSES_MAX);
  }

  /**
   * Dials an address, for no longer than `DIAL_TIMEOUT_MS`.
   * @throws Unreachable, Timeout, Aborted, or the refusal of either side's handshake
   */
  dial(address: string, signal: AbortSignal, handshake: Handshake, ip?: string): Promise<Connection> {
    const transport = this.#transportFor(address);
    if (transport === undefined) return Promise.reject(cannotDial(address));
    const ms = DIAL_TIMEOUT_MS;
    const expired = (): Error => dialTimeout(address, ms);
    return withDeadline(this.#runtime, { ms, signal, expired }, (dialSignal) =>
      transport.dial(address, { handshake, signal: dialSignal, ip, isMember: true }),
    );
  }

  #transportFor(address: string): Transport | undefined {
    return this.#byScheme.get(address.slice(0, address.indexOf(':') + 1));
  }
}
