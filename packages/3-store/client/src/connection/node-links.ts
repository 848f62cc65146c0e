import { connectionClosed, type FlotillaError, invalidConfig } from '@flotilla/errors/internal';
import type { Runtime } from '@flotilla/runtime';
import type { NodeInfo } from '@flotilla/routing';
import { basicRuntime } from '@flotilla/runtime/system';
import { type Handshake, isFallbackFor, type Transport } from '@flotilla/transport/internal';
import { CLUSTER_REPLACED, lacksToken, refusesClient } from '../client-errors.js';
import type { ClientOptions, ClientSettings } from '../client-options.js';
import { ClientToken } from './client-token.js';
import { endpointAddress } from './endpoint-address.js';
import { clientHandshake } from './client-handshake.js';
import { NodeLink } from './node-link.js';
import { SharedEndpoints } from './shared-endpoints.js';

export interface NodeLinksOptions {
  readonly transports: readonly Transport[];
  /** Whether `close` also closes the transports (default false). */
  readonly closeTransports?: boolean | undefined;
  readonly runtime: Runtime;
  readonly inFlightPerNodeMax: number;
  /** Canonical addresses that the user gave. */
  readonly endpoints: readonly string[];
  /** Dials no other addresses, whatever the cluster names: a public page must not probe a private network. */
  readonly endpointsOnly?: boolean;
  /** The cluster that the client belongs to, if it is known before the first dial. */
  readonly clusterId?: string | undefined;
  /** A link opened (or its node was heard again), or it became unusable. */
  readonly changed?: (link: NodeLink) => void;
}

/** How a client or an admin client dials. @throws {FlotillaError} InvalidArgument for a bad address */
export function linkOptionsOf(options: ClientOptions, { connectTimeoutMs, limits }: ClientSettings): NodeLinksOptions {
  const { runtime = basicRuntime, closeTransports } = options;
  const token = options.token === undefined ? undefined : new ClientToken(options.token, runtime, connectTimeoutMs);
  const transports = options.transports.map((transport) => token?.presentedBy(transport) ?? transport);
  const endpoints = [...new Set(options.endpoints.map(endpointAddress))];
  return { transports, closeTransports, runtime, endpoints, inFlightPerNodeMax: limits.inFlightPerNodeMax };
}

/** The endpoint by which a server's own client knows that server. */
export const OWN_ADDRESS = 'own://this-server:1';

/** A refusal is final once all nodes have repeated it for this long, in ms. */
const REFUSED_BY_ALL_MS = 3_000;
/** The same if some nodes do not answer. */
const REFUSED_BY_SOME_MS = 30_000;

/**
 * All links of a client. It learns which node answers at which address, and reaches a node the way it did before: from
 * outside of a container network, the addresses that nodes advertise may lead nowhere.
 */
export class NodeLinks {
  /** Called each time that the client sees a later incarnation of its cluster. */
  onClusterReplaced: (() => void) | undefined;
  /** When a node last showed that it is alive, by the wall clock. While a watch is open, nodes are pinged. */
  heardAtMs = 0;
  #clusterId: string | undefined;
  readonly #options: NodeLinksOptions;
  readonly #transports = new Map<string, Transport>();
  readonly #handshake: Handshake;
  readonly #links = new Map<string, NodeLink>();
  /** Extra links through endpoints that lead to several nodes. */
  readonly #extra = new Set<NodeLink>();
  readonly #openByNode = new Map<number, NodeLink>();
  readonly #shared: SharedEndpoints;
  /** When a node was last reached. */
  #reachedAt: number;
  #closedWith: FlotillaError | undefined;

  constructor(options: NodeLinksOptions) {
    this.#options = options;
    this.#reachedAt = options.runtime.now();
    this.#clusterId = options.clusterId;
    this.#handshake = clientHandshake(this, options.endpoints.includes(OWN_ADDRESS));
    this.#shared = new SharedEndpoints(options.runtime, (address) => {
      const link = this.#newLink(address);
      this.#extra.add(link);
      return link;
    });
    for (const transport of options.transports) {
      for (const scheme of transport.schemes) this.#transports.set(scheme, transport);
    }
  }

  /** The cluster id, as the first node reported it, or a later incarnation. Nodes of other clusters are refused. */
  get clusterId(): string | undefined {
    return this.#clusterId;
  }

  set clusterId(id: string | undefined) {
    const isFirst = this.#clusterId === undefined;
    this.#clusterId = id;
    if (isFirst) return;
    // Former members may still run, and would go on granting locks and taking writes.
    for (const link of this.#all()) link.disconnect(CLUSTER_REPLACED);
    this.onClusterReplaced?.();
  }

  /** Whether the client has a token, and so may be one of a crowd. */
  get isVisitor(): boolean {
    return this.#options.endpointsOnly === true;
  }

  /** The link of a server's own client to that server. Undefined in every other client. */
  get own(): NodeLink | undefined {
    return this.#links.get(OWN_ADDRESS);
  }

  /** The links that have a connection. */
  open(): NodeLink[] {
    return this.#all().filter((link) => link.isOpen);
  }

  #all(): NodeLink[] {
    return [...this.#links.values(), ...this.#extra];
  }

  /** Whether the address may be dialled, and there is a transport for its scheme. */
  reaches(address: string): boolean {
    const { endpointsOnly = false, endpoints } = this.#options;
    return this.#transportOf(address) !== undefined && (!endpointsOnly || endpoints.includes(address));
  }

  /**
   * The link to an address.
   * @throws {FlotillaError} InvalidArgument for a bad address, InvalidConfig without a transport, Shutdown
   */
  at(address: string): NodeLink {
    if (this.#closedWith !== undefined) throw this.#closedWith;
    const canonical = endpointAddress(address);
    let link = this.#links.get(canonical);
    if (link === undefined) this.#links.set(canonical, (link = this.#newLink(canonical)));
    return link;
  }

  #newLink(address: string): NodeLink {
    const transport = this.#transportOf(address);
    if (transport === undefined) {
      const schemes = [...this.#transports.keys()].join(' ');
      const message = `no transport was given for ${address}; those given serve ${schemes}`;
      throw invalidConfig('transports', `none for ${address}`, { message });
    }
    const { runtime, inFlightPerNodeMax } = this.#options;
    return new NodeLink({
      address,
      transport,
      handshake: this.#handshake,
      runtime,
      inFlightMax: inFlightPerNodeMax,
      isVisitor: this.isVisitor,
      changed: (changed) => this.#changed(changed),
      heardAt: (atMs) => (this.heardAtMs = Math.max(this.heardAtMs, atMs)),
    });
  }

  /**
   * The link to a node: the open one, else the one that reached it before, else one to its addresses. Undefined if none
   * is usable now; other routes are then being dialled.
   */
  ofNode(id: number, info: NodeInfo | undefined): NodeLink | undefined {
    const open = this.#openByNode.get(id);
    if (open !== undefined || this.#closedWith !== undefined) return open;
    const former = this.#all().filter((link) => link.nodeId === id);
    // The node is connected but does not answer, and its link and the fallbacks are being dialled.
    if (former.some((link) => link.isSilent)) return undefined;
    const usable = former.find((link) => link.usable);
    // The caller may prefer a relay meanwhile, and then nothing else would dial the node after its restart.
    usable?.preconnect();
    if (usable !== undefined) return usable;
    const advertised = this.#dialAllRoutes(info?.addresses ?? []);
    // A node that was reached before may be down, so no request waits for these dials.
    return former.length === 0 ? advertised.find((link) => link.usable) : undefined;
  }

  /**
   * Dials a node's addresses and the endpoints. Returns the links of those addresses at which no other node answers.
   */
  #dialAllRoutes(addresses: readonly string[]): NodeLink[] {
    const links = addresses.filter((address) => this.reaches(address)).map((address) => this.at(address));
    const candidates = links.filter((link) => !link.isOpen || link.nodeId === 0);
    for (const link of candidates) link.preconnect();
    // A page keeps to one connection for each endpoint while that serves it.
    const isServed = this.#options.endpointsOnly === true && this.relays().length > 0;
    this.dialEndpoints(!isServed && candidates.every((link) => link.failure !== undefined || !link.usable));
    return candidates;
  }

  /** The open links whose nodes forward requests. */
  relays(): NodeLink[] {
    return [...this.#openByNode.values()].filter((link) => link.relays);
  }

  /** Dials the endpoints without a connection. `isLost`: also those that may lead to another node at the next dial. */
  dialEndpoints(isLost: boolean): void {
    if (this.#closedWith !== undefined) return;
    for (const address of this.#options.endpoints) {
      if (!this.reaches(address)) continue;
      const link = this.at(address);
      if (!link.isOpen && !link.isSilent) link.preconnect();
      else if (isLost && !link.advertised.includes(address)) this.#shared.redial(link);
    }
  }

  /** Ends the dial backoff for a node that another one named as the leader. */
  markAlive(id: number): void {
    for (const link of this.#all()) if (link.nodeId === id && !link.isOpen) link.forgetFailure();
  }

  /** Why the client has no token, if that keeps it from all nodes. */
  tokenFailure(): FlotillaError | undefined {
    if (this.#openByNode.size > 0) return undefined;
    return this.#all().find(({ failure }) => lacksToken(failure))?.failure;
  }

  /** The permanent refusal, if no node has accepted the client for a while and all that answer refuse it. */
  refusal(): FlotillaError | undefined {
    if (this.#openByNode.size > 0) return undefined;
    // Addresses that never led to a node, and that the user did not give, do not count.
    const routes = this.#all().filter(
      ({ nodeId, address }) => nodeId !== 0 || this.#options.endpoints.includes(address),
    );
    const refusals = routes.flatMap(({ failure }) =>
      failure !== undefined && refusesClient(failure) ? [failure] : [],
    );
    const limitMs = refusals.length === routes.length ? REFUSED_BY_ALL_MS : REFUSED_BY_SOME_MS;
    return this.#options.runtime.now() - this.#reachedAt < limitMs ? undefined : refusals[0];
  }

  /** Drops idle links that lead neither to these addresses nor to an endpoint. */
  retain(addresses: ReadonlySet<string>): void {
    for (const [address, link] of this.#links) {
      if (addresses.has(address) || this.#options.endpoints.includes(address) || !link.isIdle) continue;
      this.#links.delete(address);
      this.#discard(link);
    }
  }

  #discard(link: NodeLink): void {
    void link.close(connectionClosed(link.address, `the connection with ${link.address} is no longer needed`));
  }

  /** Closes all links; every call on them fails with the error. */
  async close(error: FlotillaError): Promise<void> {
    this.#closedWith = error;
    await Promise.all(this.#all().map((link) => link.close(error)));
    this.#links.clear();
    this.#extra.clear();
    this.#openByNode.clear();
    const { transports, closeTransports = false } = this.#options;
    if (closeTransports) await Promise.all(transports.map((transport) => transport.close()));
  }

  #changed(link: NodeLink): void {
    const { nodeId } = link;
    const known = this.#openByNode.get(nodeId);
    if (link.isOpen) {
      const isNeeded = known === undefined && nodeId !== 0;
      if (isNeeded) this.#openByNode.set(nodeId, link);
      this.#keepOrDropExtra(link, isNeeded);
    } else if (known === link) {
      this.#reachedAt = this.#options.runtime.now();
      this.#openByNode.delete(nodeId);
      const other = this.open().find((each) => each.nodeId === nodeId);
      if (other !== undefined) this.#openByNode.set(nodeId, other);
      else if (link.isSilent || link.failure !== undefined) this.#dialFallbacks(link);
    }
    this.#breakReplacedByFallback(nodeId);
    if (!link.isOpen && !link.isSilent) this.#keepOrDropExtra(link, false);
    if (this.#closedWith === undefined) this.#options.changed?.(link);
  }

  /**
   * After QUIC has failed, dials the node's `wss:` addresses too. The first link to open is used. If that is QUIC
   * again, the other one takes over at its next failure.
   */
  #dialFallbacks(failing: NodeLink): void {
    if (this.#closedWith !== undefined) return;
    for (const address of [...failing.advertised, ...this.#options.endpoints]) {
      if (isFallbackFor(failing.address, address) && this.reaches(address)) this.at(address).preconnect();
    }
  }

  /** A write waits on a silent connection until that breaks. Only then can it be retried over the fallback. */
  #breakReplacedByFallback(nodeId: number): void {
    const open = this.#openByNode.get(nodeId);
    if (open === undefined) return;
    for (const link of this.#all()) {
      if (link.nodeId === nodeId && link.isSilent && isFallbackFor(link.address, open.address)) {
        link.disconnect(`it is silent, and ${open.address} takes over`);
      }
    }
  }

  /** An extra link is kept only if no other link reaches its node. */
  #keepOrDropExtra(link: NodeLink, isNeeded: boolean): void {
    if (!this.#extra.has(link)) return;
    this.#shared.settled(link, isNeeded);
    if (isNeeded || this.#openByNode.get(link.nodeId) === link) return;
    this.#extra.delete(link);
    this.#discard(link);
  }

  #transportOf(address: string): Transport | undefined {
    return this.#transports.get(address.slice(0, address.indexOf(':') + 1));
  }
}
