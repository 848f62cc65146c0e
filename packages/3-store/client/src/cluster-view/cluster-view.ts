import { type FlotillaError, notReady, timedOut, toFlotillaError } from '@flotilla/errors/internal';
import { type ClusterMap, decodeClusterMap, encodeMapRequest } from '@flotilla/protocol';
import { applyMapChanges, decodeReply, encodeMapChangesRequest, groupOfKeyspace } from '@flotilla/protocol/internal';
import { type ClusterTopology, groupOfVshard, type NodeInfo, type RoutingTable } from '@flotilla/routing';
import { childrenOf } from '@flotilla/routing/internal';
import { type Runtime, withDeadline } from '@flotilla/runtime';
import { noSuchGroup } from '../client-errors.js';
import type { ClientSettings } from '../client-options.js';
import { adoptCluster } from '../connection/client-handshake.js';
import type { NodeLink } from '../connection/node-link.js';
import type { NodeLinks } from '../connection/node-links.js';
import { failureKind } from '../request/retry-rules.js';
import { HeardGenerations } from './heard-generations.js';
import { RefreshSchedule } from './refresh-schedule.js';

/** How long other replicas are preferred to one that failed a read, in ms. */
const AVOID_MS = 5_000;
/** Minimum time between two map requests, in ms. */
const REFRESH_INTERVAL_MS = 20;
/** Nodes that are asked for their map at once. */
const FETCHES_AT_ONCE = 3;
/** A map of this age shows that the cluster can be reached, in ms. */
const PROBE_MS = 1_000;

/** The presumed leader of a group. */
export interface GroupLeaderHint {
  readonly node: number;
  /** The address from a redirect. Undefined: use the topology. */
  readonly address: string | undefined;
}

/** The parts of a client that most of its classes need. */
export interface ClientContext {
  readonly view: ClusterView;
  readonly runtime: Runtime;
  readonly settings: ClientSettings;
}

export interface ClusterViewOptions {
  readonly links: NodeLinks;
  /** Canonical addresses that the user gave. */
  readonly endpoints: readonly string[];
  readonly runtime: Runtime;
  /** Timeout for one node's answer, in ms. */
  readonly attemptTimeoutMs: number;
  /** Called after a map was received. */
  learned(): void;
}

/**
 * The client's view of the cluster: the newest routing table and topology it has seen, and the last known leaders. The
 * view may be stale; nodes redirect misrouted requests.
 */
export class ClusterView {
  readonly generations: HeardGenerations;
  readonly schedule: RefreshSchedule;
  readonly #options: ClusterViewOptions;
  readonly #leaders = new Map<number, GroupLeaderHint>();
  /** Rotates through the replicas of a group whose leader is unknown. */
  readonly #rotation = new Map<number, number>();
  /** By node, on the runtime's clock. */
  readonly #avoidedUntil = new Map<number, number>();
  #map: ClusterMap | undefined;
  #hasRelayed = false;
  #refreshing = false;
  #refreshNotBefore = -Infinity;
  #refreshes = 0;
  #learnedAt = -Infinity;
  /** The last round of `#askAll`, and the one that has not begun yet. */
  #lastRound = Promise.resolve(false);
  #nextRound: Promise<boolean> | undefined;

  constructor(options: ClusterViewOptions) {
    this.#options = options;
    this.schedule = new RefreshSchedule(options.runtime, options.links, () => this.refresh());
    this.generations = new HeardGenerations(options.runtime, () => this.refresh());
  }

  /** 32 hexadecimal digits; undefined before the first map. */
  get clusterId(): string | undefined {
    return this.#options.links.clusterId;
  }

  /** See `NodeLinks.heardAtMs`. */
  get heardAtMs(): number {
    return this.#options.links.heardAtMs;
  }

  get routing(): RoutingTable | undefined {
    return this.#map?.routing;
  }

  get topology(): ClusterTopology | undefined {
    return this.#map?.topology;
  }

  /** The group that owns a vShard; undefined if the map has none. */
  groupOf(vshard: number): number | undefined {
    return this.#map === undefined ? undefined : groupOfVshard(this.#map.routing, vshard);
  }

  /** The group of a keyspace; undefined for keyspace 0. */
  groupOfKeyspace(keyspace: number): number | undefined {
    return groupOfKeyspace(keyspace, this.#map?.routing.keyspaces);
  }

  /** All groups that own a vShard, ascending. */
  dataGroups(): number[] {
    const owners = new Set(this.#map?.routing.vshards);
    owners.delete(0);
    return [...owners].sort((a, b) => a - b);
  }

  hasGroup(group: number): boolean {
    return this.#map?.routing.groups.has(group) === true;
  }

  /**
   * The error if a group does not exist. Undefined if it does, or no node answers. A split may just have made it, so
   * only maps that are fetched after this call count.
   */
  async missingGroup(group: number): Promise<FlotillaError | undefined> {
    this.#nextRound ??= this.#lastRound = this.#lastRound.then(() => this.#askAll());
    return (await this.#nextRound) && !this.hasGroup(group) ? noSuchGroup(group, this.dataGroups()) : undefined;
  }

  /** Fetches the maps of the voters of group 0, whose leader has the newest, and of the connected nodes. */
  async #askAll(): Promise<boolean> {
    this.#nextRound = undefined;
    const voters = this.routing?.groups.get(0)?.voters.flatMap((node) => this.linkOf(node) ?? []) ?? [];
    const asked = [...new Set([...voters, ...this.#options.links.open()])].map(async (link) =>
      this.learn(await this.fetch(link, undefined, PROBE_MS)),
    );
    return (await Promise.allSettled(asked)).some(({ status }) => status === 'fulfilled');
  }

  /** The groups that have taken vShards from a group, oldest first. */
  childrenOf(group: number): number[] {
    return this.#map === undefined ? [] : childrenOf(this.#map.routing, group);
  }

  /** A node of the topology. */
  node(id: number): NodeInfo | undefined {
    return this.#map?.topology.nodes.get(id);
  }

  /** The last known leader of a group. */
  leaderOf(group: number): GroupLeaderHint | undefined {
    return this.#leaders.get(group);
  }

  /** The leader of a group in the map that arrived last. */
  reportedLeader(group: number): number | undefined {
    return this.#map?.leaders.find((leader) => leader.group === group)?.node;
  }

  /** Forgets a leader that refused or did not answer, unless a newer one is already known. */
  forgetLeader(group: number, node: number): void {
    if (this.#leaders.get(group)?.node === node) this.#leaders.delete(group);
  }

  /** Records the leader that a redirect named. */
  setLeader(group: number, hint: GroupLeaderHint): void {
    this.#options.links.markAlive(hint.node);
    this.#leaders.set(group, hint);
  }

  /** A node has answered as the leader. If it was forgotten, the next request need not guess. */
  confirmLeader(group: number, node: number): void {
    if (node !== 0 && !this.#leaders.has(group)) this.#leaders.set(group, { node, address: undefined });
  }

  /** The link to a group's leader; undefined if the leader is unknown or unreachable. */
  leaderLink(group: number): NodeLink | undefined {
    const hint = this.#leaders.get(group);
    if (hint === undefined) return undefined;
    const link = this.#linkTo(hint);
    // With a relay the hint stays, or each request would first ask a replica for it again.
    if (link === undefined && this.#options.links.relays().length === 0) this.#leaders.delete(group);
    return link;
  }

  /** An open link to a node that forwards requests. If there is none, or all have failed lately, looks for another. */
  relayLink(): NodeLink | undefined {
    const { links, runtime } = this.#options;
    const now = runtime.now();
    const avoidedUntil = ({ nodeId }: NodeLink): number => Math.max(this.#avoidedUntil.get(nodeId) ?? now, now);
    const [best] = links.relays().sort((a, b) => avoidedUntil(a) - avoidedUntil(b));
    this.#hasRelayed ||= best !== undefined;
    if (this.#hasRelayed && (best === undefined || avoidedUntil(best) > now)) links.dialEndpoints(true);
    return best;
  }

  /** See `NodeLinks.own`. */
  get ownLink(): NodeLink | undefined {
    return this.#options.links.own;
  }

  /** The link to a node; undefined if it is unreachable now. */
  linkOf(node: number): NodeLink | undefined {
    return this.#options.links.ofNode(node, this.node(node));
  }

  /** The error if the cluster refuses this client permanently. */
  refusal(): FlotillaError | undefined {
    return this.#options.links.refusal();
  }

  /** See `NodeLinks.tokenFailure`. */
  tokenFailure(): FlotillaError | undefined {
    return this.#options.links.tokenFailure();
  }

  #linkTo(hint: GroupLeaderHint): NodeLink | undefined {
    const { links } = this.#options;
    const info = this.node(hint.node);
    const link = links.ofNode(hint.node, info);
    // Reach a known node the same way as before. The address in the hint may work only inside its own network.
    if (link !== undefined || info !== undefined || hint.address === undefined || !links.reaches(hint.address)) {
      return link;
    }
    const named = links.at(hint.address);
    return named.usable ? named : undefined;
  }

  /**
   * The link to the next reachable replica of a group, or undefined. Learners count only if `learners` is true. Open
   * links come first, and avoided nodes last.
   */
  replicaLink(group: number, learners: boolean): NodeLink | undefined {
    const placement = this.#map?.routing.groups.get(group);
    if (placement === undefined) return undefined;
    const nodes = learners ? [...placement.voters, ...placement.learners] : placement.voters;
    const start = this.#rotation.get(group) ?? Math.floor(this.#options.runtime.random() * nodes.length);
    const now = this.#options.runtime.now();
    let found: { readonly link: NodeLink; readonly at: number; readonly rank: number } | undefined;
    for (let step = 0; step < nodes.length && found?.rank !== 0; step++) {
      const at = (start + step) % nodes.length;
      const node = nodes[at] as number;
      const link = this.linkOf(node);
      if (link === undefined) continue;
      const avoidedMs = (this.#avoidedUntil.get(node) ?? now) - now;
      const rank = avoidedMs > 0 ? 1 + avoidedMs : Number(!link.isOpen);
      if (found === undefined || rank < found.rank) found = { link, at, rank };
    }
    if (found !== undefined) this.#rotation.set(group, (found.at + 1) % nodes.length);
    return found?.link;
  }

  /** A node failed a request that others may serve. It may be cut off from the others and still answer this client. */
  avoid(node: number): void {
    this.#avoidedUntil.set(node, this.#options.runtime.now() + AVOID_MS);
  }

  /**
   * Merges a node's map into the view. A routing table or topology that is older than the known one is ignored.
   *
   * @throws {FlotillaError} WrongCluster for a map of another cluster, or of an earlier incarnation of this one
   */
  learn(map: ClusterMap): void {
    const { links } = this.#options;
    adoptCluster(links, map.clusterId, `node ${map.nodeId}`);
    if (map.clusterId !== this.#map?.clusterId) {
      this.#map = undefined;
      this.#leaders.clear();
      this.generations.clear();
    }
    this.generations.learn(map);
    const known = this.#map;
    this.#map = {
      ...map,
      clusterId: known?.clusterId ?? map.clusterId,
      routing: known !== undefined && known.routing.version > map.routing.version ? known.routing : map.routing,
      topology: known !== undefined && known.topology.version > map.topology.version ? known.topology : map.topology,
    };
    // No redirect corrects the hint of a leader that is reached through a relay.
    const reached = this.#hasRelayed ? new Set(links.open().map(({ nodeId }) => nodeId)) : undefined;
    for (const { group, node } of map.leaders) {
      const hint = this.#leaders.get(group);
      if (hint === undefined || reached?.has(hint.node) === false)
        this.#leaders.set(group, { node, address: undefined });
    }
    links.retain(new Set(this.addresses()));
    this.#learnedAt = this.#options.runtime.now();
    this.#options.learned();
  }

  /** Addresses of all nodes of the topology that belong to the cluster. */
  addresses(): string[] {
    const nodes = [...(this.topology?.nodes.values() ?? [])];
    return nodes.filter((node) => node.state !== 'decommissioned').flatMap((node) => node.addresses);
  }

  /** Whether a node has sent its map lately. Asks for another, for the next call. */
  probe(): boolean {
    this.refresh();
    return this.#options.runtime.now() - this.#learnedAt < PROBE_MS;
  }

  /** Stops the periodic refresh. */
  close(): void {
    this.schedule.stop();
  }

  /** Fetches a new map, one round at a time. Errors are ignored, because callers retry. */
  refresh(): void {
    const now = this.#options.runtime.now();
    if (this.#refreshing || now < this.#refreshNotBefore) return;
    this.#refreshing = true;
    this.#refreshNotBefore = now + REFRESH_INTERVAL_MS;
    const refreshed = (): void => {
      this.#refreshing = false;
    };
    void this.#refreshOnce().then(refreshed, refreshed);
  }

  /** A few nodes are asked at once, so that a silent one does not delay the refresh. */
  async #refreshOnce(): Promise<void> {
    const candidates = this.#candidates();
    for (let at = 0; at < candidates.length; at += FETCHES_AT_ONCE) {
      const asked = candidates.slice(at, at + FETCHES_AT_ONCE).map(async (link) => this.learn(await this.fetch(link)));
      if (await anySucceeds(asked)) return;
    }
  }

  /** The nodes to ask: first the connected members, in rotation, then all addresses that can be dialled. */
  #candidates(): NodeLink[] {
    const { links, endpoints } = this.#options;
    const open = links.open().filter(({ nodeId }) => this.node(nodeId)?.state !== 'decommissioned');
    const turn = open.length === 0 ? 0 : this.#refreshes++ % open.length;
    const ordered = new Set([...open.slice(turn), ...open.slice(0, turn)]);
    for (const address of [...this.addresses(), ...endpoints]) {
      if (!links.reaches(address)) continue;
      const link = links.at(address);
      if (link.usable) ordered.add(link);
    }
    return [...ordered];
  }

  /** Sends a request of the request lane that any node can answer. Makes one attempt. */
  async askAny<T>(body: Uint8Array, read: (reply: Uint8Array) => T): Promise<T> {
    const link = this.relayLink() ?? this.#candidates()[0];
    if (link === undefined) throw this.refusal() ?? this.tokenFailure() ?? notReady('no server can be reached');
    try {
      return read(await this.request(link, body, undefined, this.#options.attemptTimeoutMs));
    } catch (error) {
      if (failureKind(toFlotillaError(error)) === 'broken') this.avoid(link.nodeId);
      throw error;
    }
  }

  /** Sends a request of the request lane to one node. */
  request(link: NodeLink, body: Uint8Array, signal: AbortSignal | undefined, ms: number): Promise<Uint8Array> {
    return this.#within(link, signal, ms, (inner) => link.request(body, inner));
  }

  #within<T>(
    link: NodeLink,
    signal: AbortSignal | undefined,
    ms: number,
    ask: (signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    const message = `${link.address} did not answer within ${ms} ms`;
    const expired = (): FlotillaError => timedOut('map', ms, { message, outcome: 'definite' });
    return withDeadline(this.#options.runtime, { ms: ms + 2 * link.roundTripMs, signal, expired }, ask);
  }

  /**
   * Fetches one node's map, or what it has that is new. Rejects with NotReady if the node has not joined a cluster yet.
   */
  async fetch(link: NodeLink, signal?: AbortSignal, ms: number = this.#options.attemptTimeoutMs): Promise<ClusterMap> {
    const known = link.isOpen ? this.#map : undefined;
    const request = known === undefined ? encodeMapRequest() : encodeMapChangesRequest(known);
    const reply = decodeReply(await this.#within(link, signal, ms, (inner) => link.request(request, inner, true)));
    return checked(link, known === undefined ? decodeClusterMap(reply) : applyMapChanges(reply, known));
  }

  /** Like `fetch`, for a client that is connecting. It need not ask a node that has greeted it with the map. */
  async fetchFirst(link: NodeLink, signal: AbortSignal): Promise<ClusterMap> {
    const bytes = await this.#within(
      link,
      signal,
      this.#options.attemptTimeoutMs,
      async (inner) => (await link.takeGreetedMap(inner)) ?? decodeReply(await link.request(encodeMapRequest(), inner)),
    );
    return checked(link, decodeClusterMap(bytes));
  }
}

function checked(link: NodeLink, map: ClusterMap): ClusterMap {
  link.identify(map.nodeId);
  if (map.clusterId !== undefined && map.routing.version > 0) return map;
  throw notReady('no cluster yet', { message: `${link.address} belongs to no cluster yet` });
}

/** Resolves to true as soon as one of the promises is fulfilled, and to false if none is. */
export function anySucceeds(promises: readonly Promise<unknown>[]): Promise<boolean> {
  return Promise.any(promises).then(
    () => true,
    () => false,
  );
}
