import { type FlotillaError, isFlotillaError, toFlotillaError } from '@flotilla/errors';
import type { Backoff, Runtime } from '@flotilla/runtime';
import type { Connection } from '@flotilla/transport';
import { decodeHello, type Hello } from '@flotilla/wire';
import { leftBehind, type LocalIdentity } from './hello-validation.js';
import { unexpected } from './link-errors.js';
import type { PeerHellos } from './peer-hellos.js';
import type { PeerLink } from './peer-link.js';
import type { LinkTiming } from './peer-links-options.js';
import type { PeerTransports } from './peer-transports.js';
import { Redial } from './redial.js';

/** Options for `LinkDialling`. */
export interface LinkDiallingOptions {
  readonly runtime: Runtime;
  readonly timing: LinkTiming;
  readonly identity: () => LocalIdentity;
  readonly transports: PeerTransports;
  readonly hellos: PeerHellos;
  /** The links by node: those that are wanted now. */
  readonly links: ReadonlyMap<number, PeerLink>;
  /** Ends all dials. */
  readonly signal: AbortSignal;
  /** A member answered, and is who was dialled. */
  readonly admit: (connection: Connection, hello: Hello) => void;
  /** None of the node's addresses accepts connections. */
  readonly unreachable?: ((node: number) => void) | undefined;
  /** The cluster does not know this node any more: a member refused it, or the cluster was recovered without it. */
  readonly disowned?: ((error: FlotillaError) => void) | undefined;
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

  /** The waits between dials of one link. */
  get delays(): Backoff {
    const { redialFirstMs, redialMaxMs } = this.#options.timing;
    return { firstMs: redialFirstMs, maxMs: redialMaxMs };
  }

  /** Whether this node has the lower id of the two, whose dials win. */
  isLowerThan(node: number): boolean {
    return this.#options.identity().nodeId < node;
  }

  /** A node needs a link. */
  begin(link: PeerLink): void {
    link.dialIn(this.#dialsFirst(link.node) ? 0 : this.#options.timing.higherIdWaitsMs);
  }

  /** Starts dialling again after a link was lost. A refused dial starts the fail-over, so neither side waits long. */
  beginAgain(link: PeerLink): void {
    link.dialIn(this.#dialsFirst(link.node) ? 0 : this.#options.timing.redialFirstMs / 5);
    for (const redial of this.#seeds.values()) redial.hurry();
  }

  /** Adds addresses to dial while any link is missing. */
  addSeeds(addresses: readonly string[]): void {
    const { runtime, timing, transports } = this.#options;
    for (const address of addresses) {
      if (this.#seeds.has(address) || !transports.carries(address)) continue;
      const redial = new Redial(runtime, this.delays, () => this.#dialSeed(address));
      this.#seeds.set(address, redial);
      redial.start(timing.higherIdWaitsMs);
    }
  }

  /** Stops dialling seeds. The owner of the links stops those. */
  stop(): void {
    for (const redial of this.#seeds.values()) redial.stop();
  }

  /** A node without an address must always dial, since nobody can dial it. */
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
    let isNobodyThere = addresses.length > 0;
    for (const turn of addresses.keys()) {
      const place = (link.firstPlace + turn) % addresses.length;
      const address = addresses[place];
      if (address === undefined || link.connection !== undefined || links.get(link.node) !== link) return;
      const failure = await this.#dialMember(address, link);
      if (failure === undefined) {
        link.workedAt(place);
        return;
      }
      // A node that is not ready gives the same answer at all its addresses, so retry later.
      if (isFlotillaError(failure, 'NotReady')) return;
      if (!isFlotillaError(failure, 'Unreachable')) isNobodyThere = false;
    }
    if (isNobodyThere && link.connection === undefined) unreachable?.(link.node);
  }

  async #dialSeed(address: string): Promise<void> {
    const links = [...this.#options.links.values()];
    const missing = links.some((link) => link.isMissing);
    const onRecord = links.some((link) => link.hasAddress(address));
    if (!missing || onRecord || this.#options.identity().addresses.includes(address)) return;
    await this.#dialMember(address, undefined);
  }

  /**
   * Dials a node of the cluster: the one of `link`, or whichever is behind the address. Resolves with why it failed;
   * never rejects.
   */
  async #dialMember(address: string, link: PeerLink | undefined): Promise<FlotillaError | undefined> {
    const { transports, hellos, links, signal, admit, identity, disowned } = this.#options;
    let answered = 0;
    const handshake = hellos.dialling((hello, remote) => {
      answered = hello.nodeId;
      hellos.judge(hello, remote, link?.node);
      if (link === undefined) this.#mustBeMissing(hello, remote.address);
    });
    try {
      const connection = await transports.dial(address, signal, handshake);
      admit(connection, decodeHello(connection.remoteHello));
      return undefined;
    } catch (cause) {
      const error = toFlotillaError(cause);
      const reason = disownedBy(error, identity());
      if (reason !== undefined) disowned?.(reason);
      if (link !== undefined) link.error = error.message;
      const other = link === undefined ? undefined : links.get(answered);
      if (other !== undefined && other !== link) other.metAt(address);
      return error;
    }
  }

  /** Keeps an existing link to the node behind a seed. Otherwise every dial would replace it and end its streams. */
  #mustBeMissing({ nodeId, hostEpoch }: Hello, address: string): void {
    const link = this.#options.links.get(nodeId);
    if (link?.connection === undefined || link.hostEpoch < hostEpoch) return;
    throw unexpected(address, `leads to node ${nodeId}, which is linked already`);
  }
}

/** The reason why this node is no longer a member, if the error gives one. */
function disownedBy(error: FlotillaError, { nodeId, clusterId }: LocalIdentity): FlotillaError | undefined {
  if (isFlotillaError(error, 'WrongCluster')) return leftBehind(error, clusterId);
  return isFlotillaError(error, 'UnknownIncarnation') && error.details.node === nodeId ? error : undefined;
}
