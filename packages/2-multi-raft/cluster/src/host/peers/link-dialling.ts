import { type FlotillaError, isFlotillaError, toFlotillaError } from '@flotilla/errors/internal';
import type { Connection } from '@flotilla/transport';
import { decodeHello, type Hello } from '@flotilla/wire/internal';
import { excludedByRecovery, type LocalIdentity } from './hello-validation.js';
import { unexpected } from './link-errors.js';
import type { PeerHellos } from './peer-hellos.js';
import type { PeerLink } from './peer-link.js';
import type { PeerLinksOptions } from './peer-links-options.js';
import type { SendRequest } from './peer-requests.js';
import type { PeerTransports } from './peer-transports.js';
import { Redial } from './redial.js';

/** How long the node with the higher id waits for the other to dial first: at the start, and after a break (ms). */
export const HIGHER_ID_WAIT_MS = 200;
const HIGHER_ID_REDIAL_MS = 10;
/** How long a QUIC dial runs alone when a link was lost (ms). */
const QUIC_HEAD_START_MS = 500;

/** Options for `LinkDialling`. */
export interface LinkDiallingOptions extends Omit<PeerLinksOptions, 'transports'> {
  readonly transports: PeerTransports;
  readonly hellos: PeerHellos;
  /** The current links, by node. */
  readonly links: ReadonlyMap<number, PeerLink>;
  /** Ends all dials. */
  readonly signal: AbortSignal;
  /** The expected member answered a dial. */
  readonly admit: (connection: Connection, hello: Hello) => void;
}

/** A connection for join requests only. */
export interface JoinLink {
  readonly hello: Hello;
  readonly request: SendRequest;
  close(): void;
}

/**
 * Decides when and where to dial. Of two nodes, the lower id dials first. A node without an address always dials. While
 * a link is missing, the seeds are dialled too, since members may have moved.
 */
export class LinkDialling {
  readonly #options: LinkDiallingOptions;
  readonly #seeds = new Map<string, Redial>();

  constructor(options: LinkDiallingOptions) {
    this.#options = options;
  }

  /** Whether this node has the lower id, so that its dial wins. */
  isLowerThan(node: number): boolean {
    return this.#options.identity().nodeId < node;
  }

  /** Starts dialling for a new link. */
  begin(link: PeerLink): void {
    link.dialIn(this.#dialsFirst(link.node) ? 0 : HIGHER_ID_WAIT_MS);
  }

  /** Starts dialling again after a link was lost. A refused dial starts the fail-over, so neither side waits long. */
  restart(link: PeerLink): void {
    link.dialIn(this.#dialsFirst(link.node) ? 0 : HIGHER_ID_REDIAL_MS);
    for (const redial of this.#seeds.values()) redial.dialNow();
  }

  /** Adds addresses to dial while any link is missing. */
  addSeeds(addresses: readonly string[]): void {
    const { runtime, transports } = this.#options;
    for (const address of addresses) {
      if (this.#seeds.has(address) || !transports.supports(address)) continue;
      const redial = new Redial(runtime, () => this.#dialSeed(address));
      this.#seeds.set(address, redial);
      redial.start(HIGHER_ID_WAIT_MS);
    }
  }

  /** Stops dialling seeds. `PeerLinks` stops the dials of the links. */
  stop(): void {
    for (const redial of this.#seeds.values()) redial.stop();
  }

  /** A node without an address must always dial, since it cannot be dialled. */
  #dialsFirst(node: number): boolean {
    return this.isLowerThan(node) || this.#options.identity().addresses.length === 0;
  }

  /**
   * Tries a node's addresses in turn, starting with the one that worked last. The node is unreachable if all of them
   * are.
   */
  async dialPeer(link: PeerLink): Promise<void> {
    const addresses = link.dialAddresses;
    const { links, unreachable } = this.#options;
    let allUnreachable = addresses.length > 0;
    for (const turn of addresses.keys()) {
      const index = (link.firstAddressIndex + turn) % addresses.length;
      const address = addresses[index];
      if (address === undefined || link.connection !== undefined || links.get(link.node) !== link) return;
      const failure = await this.#dialWithFallback(address, link);
      if (failure === undefined) {
        link.firstAddressIndex = index;
        return;
      }
      // A node that is not ready gives the same answer at all its addresses, so retry later.
      if (isFlotillaError(failure, 'NotReady')) return;
      if (!isFlotillaError(failure, 'Unreachable')) allUnreachable = false;
    }
    if (allUnreachable && link.connection === undefined) unreachable?.(link.node);
  }

  /**
   * Dials a connected node at another address. Only the lower id does, since only its connection replaces any other.
   */
  async dialToReplace(link: PeerLink, address: string): Promise<void> {
    if (!this.isLowerThan(link.node) || (await this.#dialMember(address, link)) !== undefined) return;
    link.firstAddressIndex = Math.max(0, link.dialAddresses.indexOf(address));
  }

  /**
   * A path that drops UDP refuses nothing, and locks may end before the dial times out. So the fallback is dialled too
   * after a moment, as in RFC 8305. If QUIC answers after all, its connection is the one that stays.
   */
  async #dialWithFallback(address: string, link: PeerLink): Promise<FlotillaError | undefined> {
    const fallback = link.hello === undefined ? undefined : link.fallbackFor(address);
    if (fallback === undefined) return this.#dialMember(address, link);
    const fallbackDial = new AbortController();
    const timer = this.#options.runtime.setTimer(QUIC_HEAD_START_MS, () => {
      if (link.connection === undefined) void this.#dialMember(fallback, link, { signal: fallbackDial.signal });
    });
    const failure = await this.#dialMember(address, link);
    timer.cancel();
    fallbackDial.abort();
    return failure;
  }

  /**
   * Dials a possibly unknown node to probe it or to join. If it is this node itself, the hello has the same
   * incarnation.
   *
   * @throws Unreachable, Timeout, Aborted, or the node's refusal
   */
  async dialForJoin(address: string, signal: AbortSignal, ip?: string): Promise<JoinLink> {
    const handshake = this.#options.hellos.probing((hello, remote) => {
      if (hello.role !== 'peer') throw unexpected(remote.address, 'is not a node of a cluster');
    });
    const connection = await this.#options.transports.dial(address, signal, handshake, ip);
    connection.attach({
      frames: () => connection.destroy(unexpected(address, 'sends frames to a node that has not joined')),
      request: () => Promise.reject(unexpected(address, 'asks a node that has not joined')),
      stream: (stream) => stream.abort(unexpected(address, 'streams to a node that has not joined')),
      drained: () => undefined,
      closed: () => undefined,
    });
    return {
      hello: decodeHello(connection.remoteHello),
      request: (body, requestSignal) => connection.request(body, { signal: requestSignal }),
      close: () => void connection.close(),
    };
  }

  async #dialSeed(address: string): Promise<void> {
    const links = [...this.#options.links.values()];
    const missing = links.some((link) => link.isMissing);
    const isKnown = links.some((link) => link.hasAddress(address));
    if (!missing || isKnown || this.#options.identity().addresses.includes(address)) return;
    const { transports, signal } = this.#options;
    // After a failed lookup, the dial tries one of its own.
    const ips = await transports.resolve(address, signal).catch(() => []);
    await Promise.all((ips.length > 0 ? ips : [undefined]).map((ip) => this.#dialMember(address, undefined, { ip })));
  }

  /**
   * Dials the node of `link`, or without a link any member at the address. Resolves to the error if it fails; never
   * rejects.
   */
  async #dialMember(
    address: string,
    link: PeerLink | undefined,
    { ip, signal = this.#options.signal }: { readonly ip?: string | undefined; readonly signal?: AbortSignal } = {},
  ): Promise<FlotillaError | undefined> {
    const { transports, hellos, links, admit, identity, evicted } = this.#options;
    let answered = 0;
    const handshake = hellos.dialling((hello, remote) => {
      answered = hello.nodeId;
      hellos.validate(hello, remote, link?.node);
      if (link === undefined) this.#refuseIfLinked(hello, remote.address);
    });
    try {
      const connection = await transports.dial(address, signal, handshake, ip);
      admit(connection, decodeHello(connection.remoteHello));
      return undefined;
    } catch (cause) {
      const error = toFlotillaError(cause);
      const reason = evictionIn(error, identity());
      if (reason !== undefined) evicted?.(reason);
      if (link !== undefined) link.error = error.message;
      const other = link === undefined ? undefined : links.get(answered);
      if (other !== undefined && other !== link) other.learnAddress(address);
      return error;
    }
  }

  /** Keeps an existing link to the node behind a seed. Otherwise every dial would replace it and end its streams. */
  #refuseIfLinked({ nodeId, hostEpoch }: Hello, address: string): void {
    const link = this.#options.links.get(nodeId);
    if (link?.connection === undefined || link.hostEpoch < hostEpoch) return;
    throw unexpected(address, `leads to node ${nodeId}, which is linked already`);
  }
}

/** The reason why this node is no longer a member, if the error gives one. */
function evictionIn(error: FlotillaError, { nodeId, clusterId }: LocalIdentity): FlotillaError | undefined {
  if (isFlotillaError(error, 'WrongCluster')) return excludedByRecovery(error, clusterId);
  return isFlotillaError(error, 'UnknownIncarnation') && error.details.node === nodeId ? error : undefined;
}
