import type { NodeInfo } from '@flotilla/routing';
import type { HostLiveness } from '../../host/peers/host-liveness.js';
import type { PeerLinks } from '../../host/peers/peer-links.js';
import type { PeerRequests, RequestHandler, RequestKind } from '../../host/peers/peer-requests.js';
import type { MetadataView } from '../metadata/metadata-view.js';

/** How long a member may take to answer a request (ms). */
export const REQUEST_TIMEOUT_MS = 5_000;

/** Options for `Peers`. */
export interface PeersOptions {
  readonly nodeId: number;
  readonly view: MetadataView;
  readonly links: PeerLinks;
  readonly liveness: HostLiveness;
  readonly requests: PeerRequests;
  /** The highest cluster level that this node takes part in. */
  readonly levelMax: number;
  /** Aborts when this node stops: requests in flight then fail. */
  readonly stopping: AbortSignal;
}

/** Options for a request to a member. */
export interface PeerCallOptions {
  /** The group that the request is about, for the event of a failure (default 0). */
  readonly group?: number;
  readonly signal?: AbortSignal | undefined;
  /** For a request that carries much data (default 5,000). */
  readonly timeoutMs?: number;
}

/** The other members of the cluster: their connections, their liveness, and requests to them. */
export class Peers {
  /** This node. */
  readonly nodeId: number;
  readonly #options: PeersOptions;

  constructor(options: PeersOptions) {
    this.nodeId = options.nodeId;
    this.#options = options;
  }

  /** All members but this node. */
  all(): readonly NodeInfo[] {
    const { topology } = this.#options.view.state;
    return [...topology.nodes.values()].filter(({ id, state }) => id !== this.nodeId && state !== 'decommissioned');
  }

  /** Ids of the members that are connected. */
  connected(): readonly number[] {
    return this.all()
      .map(({ id }) => id)
      .filter((id) => this.#options.links.isConnected(id));
  }

  /** Whether requests reach the node. This node reaches itself. */
  isReachable(node: number): boolean {
    return node === this.nodeId || this.#options.links.isConnected(node);
  }

  /** Whether a node is not connected, because the last dial has failed or the connection was lost. */
  hasLinkFailed(node: number): boolean {
    return this.#options.links.report().some((link) => link.node === node && link.error !== undefined);
  }

  /** Whether a node is alive, by its heartbeats. This node always is. */
  isAlive(node: number): boolean {
    return node === this.nodeId || this.#options.liveness.isAlive(node);
  }

  /** The measured round trip to a node, in ms; 0 without a connection. */
  roundTripMs(node: number): number {
    return this.#options.liveness.roundTripMs(node);
  }

  /** The first address of a node; undefined: only the node itself can open connections. */
  addressOf(node: number): string | undefined {
    return this.#options.view.state.topology.nodes.get(node)?.addresses[0];
  }

  /** Counts the starts of a node; undefined: it is not connected. */
  hostEpochOf(node: number): number | undefined {
    return this.#options.links.hostEpochOf(node);
  }

  /** The highest cluster level that a node takes part in; undefined: it is not connected. */
  understoodLevelOf(node: number): number | undefined {
    const { links, levelMax } = this.#options;
    return node === this.nodeId ? levelMax : links.understoodLevelOf(node);
  }

  /** Answers requests of a kind from now on. */
  handle<Q, A>(kind: RequestKind<Q, A>, handler: RequestHandler<Q, A>): void {
    this.#options.requests.handle(kind, handler);
  }

  /** Sends a request to a connected member. Rejects as `PeerRequests.call` does. */
  call<Q, A>(node: number, kind: RequestKind<Q, A>, question: Q, options: PeerCallOptions = {}): Promise<A> {
    const { requests, stopping } = this.#options;
    const { group = 0, signal = stopping, timeoutMs = REQUEST_TIMEOUT_MS } = options;
    return requests.call(node, kind, question, { timeoutMs, group, signal });
  }
}
