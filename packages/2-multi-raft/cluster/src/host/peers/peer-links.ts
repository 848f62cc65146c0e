import { type FlotillaError, toFlotillaError } from '@flotilla/errors/internal';
import type { Connection, ConnectionFlow, FramePriority, Listener, OutgoingStream } from '@flotilla/transport';
import { FrameKind, type Hello, understoodLevel } from '@flotilla/wire/internal';
import { nodeStops } from '../errors.js';
import { AcceptedConnections } from './accepted-connections.js';
import { type JoinLink, LinkDialling } from './link-dialling.js';
import { notConnected, notReadyForSnapshots } from './link-errors.js';
import { MemberConnection, type MemberConnectionHost } from './member-connection.js';
import { PeerHellos } from './peer-hellos.js';
import { type LinkedNode, type LinkReport, PeerLink } from './peer-link.js';
import type { BreakKind, PeerLinksOptions } from './peer-links-options.js';
import type { PeerEvents, PeerNetwork } from './peer-network.js';
import { PeerTransports } from './peer-transports.js';

/**
 * Keeps one connection to each known node. Both sides dial; if the dials cross, the connection dialled by the lower id
 * stays. It carries the loop's traffic and the requests between nodes.
 */
export class PeerLinks {
  readonly #options: PeerLinksOptions;
  readonly #links = new Map<number, PeerLink>();
  readonly #listeners: Listener[] = [];
  readonly #abort = new AbortController();
  readonly #transports: PeerTransports;
  readonly #hellos: PeerHellos;
  readonly #dialling: LinkDialling;
  readonly #accepted: AcceptedConnections;
  /** The Raft loop, once it is attached. */
  #loop: PeerEvents | undefined;
  #closed: FlotillaError | undefined;
  #closing: Promise<void> | undefined;

  constructor(options: PeerLinksOptions) {
    this.#options = options;
    this.#transports = new PeerTransports(options.runtime, options.transports);
    this.#hellos = new PeerHellos({
      ...options,
      latestStart: (node) => {
        const link = options.evicted === undefined ? undefined : this.#links.get(node);
        return link && { hostEpoch: link.hostEpoch, address: link.hello?.addresses[0] };
      },
      closed: () => this.#closed,
    });
    this.#dialling = new LinkDialling({
      ...options,
      transports: this.#transports,
      hellos: this.#hellos,
      links: this.#links,
      signal: this.#abort.signal,
      admit: (connection, hello) => this.#adopt(this.#attach(connection, hello)),
    });
    this.#accepted = new AcceptedConnections({
      ...options,
      hellos: this.#hellos,
      attach: (connection, hello) => this.#attach(connection, hello),
      adopt: (member) => this.#adopt(member),
    });
  }

  /**
   * Listens on an address and resolves with its canonical form, port resolved.
   * @throws AddressInUse, InvalidConfig, Shutdown
   */
  async listen(address: string): Promise<string> {
    const listener = await this.#transports.listen(address, {
      handshake: this.#hellos.accepting(),
      accept: (connection) => this.#accepted.accept(connection),
    });
    if (this.#closed !== undefined) {
      await listener.close();
      throw this.#closed;
    }
    this.#listeners.push(listener);
    return listener.address;
  }

  /** The addresses of the listeners that others can dial. */
  get dialable(): readonly string[] {
    return this.#listeners.flatMap(({ address, isBehindProxy }) => (isBehindProxy === true ? [] : address));
  }

  /** The network as the Raft loop uses it. */
  network(): PeerNetwork {
    return {
      attach: (events) => void (this.#loop = events),
      send: (node, frame, priority) => this.send(node, frame, priority),
      flowOf: (node) => this.flowOf(node),
      openSnapshotStream: (node, header, signal) => this.#openStream(node, header, signal),
      breakAll: (error) => this.#breakAll(error),
    };
  }

  /**
   * Sets the other nodes to link to. Closes the links to nodes that are no longer listed, or that would now be refused.
   */
  setPeers(nodes: readonly LinkedNode[]): void {
    if (this.#closed !== undefined) return;
    const wanted = new Set(nodes.map((node) => node.id));
    for (const [node, link] of this.#links) if (!wanted.has(node)) this.#drop(link);
    for (const node of nodes) {
      const link = this.#links.get(node.id);
      if (link === undefined) {
        this.#add(node);
      } else {
        link.isVoter = node.voter ?? true;
        link.setAddresses(node.addresses);
      }
    }
    this.#revalidate();
  }

  /** Breaks all connections whose certificate was taken away. */
  closeRevoked(): void {
    this.#accepted.closeRevoked();
    this.#revalidate();
  }

  /** Sets the addresses to dial while any link is missing, in case members have moved. */
  setSeeds(addresses: readonly string[]): void {
    this.#dialling.addSeeds(addresses);
  }

  /** Whether there is a transport for the address. */
  canDial(address: string): boolean {
    return this.#transports.supports(address);
  }

  isConnected(node: number): boolean {
    return this.#links.get(node)?.connection !== undefined;
  }

  /** The host epoch of a connected node; undefined without a connection. */
  hostEpochOf(node: number): number | undefined {
    const link = this.#links.get(node);
    return link?.connection === undefined ? undefined : link.hostEpoch;
  }

  /** The cluster level that a connected node understands; undefined without a connection. */
  understoodLevelOf(node: number): number | undefined {
    const hello = this.helloOf(node);
    return hello && understoodLevel(hello);
  }

  /** The hello of a connected node. Each connection has another object. */
  helloOf(node: number): Hello | undefined {
    const link = this.#links.get(node);
    return link?.connection && link.hello;
  }

  /** The measurements of a node's connection; undefined without one. */
  flowOf(node: number): ConnectionFlow | undefined {
    return this.#links.get(node)?.connection?.flow;
  }

  /** The slowest link of the fastest majority that this node forms with these other voters. */
  slowestOfQuorum(voters: readonly number[]): ConnectionFlow | undefined {
    const flows = voters.flatMap((node) => this.flowOf(node) ?? []);
    // Two unknown rates are both infinite.
    return flows.sort((a, b) => b.bytesPerSecond - a.bytesPerSecond || 0)[Math.ceil(voters.length / 2) - 1];
  }

  /** Queues a frame. Returns false if it could not. */
  send(node: number, frame: Uint8Array, priority?: FramePriority): boolean {
    return this.#links.get(node)?.connection?.sendFrame(frame, priority) ?? false;
  }

  sendNow(node: number, frame: Uint8Array, priority?: FramePriority): boolean {
    const connection = this.#links.get(node)?.connection;
    return connection?.sendFrameNow?.(frame, priority) ?? this.send(node, frame, priority);
  }

  /** Sends a request. Rejects with Unreachable (definite) if there is no link, and as `Connection.request` does. */
  request(node: number, body: Uint8Array, signal: AbortSignal): Promise<Uint8Array> {
    const connection = this.#links.get(node)?.connection;
    return connection === undefined ? Promise.reject(notConnected(node)) : connection.request(body, { signal });
  }

  /** Breaks the link to an unresponsive node, so that it is dialled again. */
  breakLink(node: number, error: Error): void {
    this.#links.get(node)?.connection?.destroy(error);
  }

  /** All links by node. */
  report(): readonly LinkReport[] {
    return [...this.#links.values()].toSorted((a, b) => a.node - b.node).map((link) => link.report);
  }

  /** See `LinkDialling.dialForJoin`. */
  dialForJoin(address: string, signal: AbortSignal, ip?: string): Promise<JoinLink> {
    return this.#dialling.dialForJoin(address, signal, ip);
  }

  /** See `PeerTransports.resolve`. */
  resolve(address: string, signal: AbortSignal): Promise<readonly string[]> {
    return this.#transports.resolve(address, signal);
  }

  /** Stops dialling and accepting, and closes all connections gracefully. Idempotent. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    this.#end(nodeStops());
    const connections = [...this.#links.values()].flatMap(({ connection }) => connection ?? []);
    this.#links.clear();
    await Promise.all([
      ...this.#listeners.splice(0).map((listener) => listener.close()),
      ...connections.map((connection) => connection.close()),
    ]);
  }

  #breakAll(error: Error): void {
    this.#end(toFlotillaError(error));
    for (const { connection } of this.#links.values()) connection?.destroy(error);
    // `close` tries them again and reports the errors.
    void Promise.allSettled(this.#listeners.map((listener) => listener.close()));
  }

  #end(error: FlotillaError): void {
    if (this.#closed !== undefined) return;
    this.#closed = error;
    this.#abort.abort(error);
    for (const link of this.#links.values()) link.stopDialling();
    this.#dialling.stop();
  }

  async #openStream(node: number, header: Uint8Array, signal: AbortSignal): Promise<OutgoingStream> {
    const connection = this.#links.get(node)?.connection;
    if (connection === undefined) throw notConnected(node);
    return connection.openStream(header, { signal });
  }

  /** Passes the Raft batches of one turn to the loop, in order, and all other frames to `control`. */
  #received(node: number, frames: readonly Uint8Array[]): void {
    this.#options.heard?.(node);
    let batches: Uint8Array[] | undefined;
    for (const [position, frame] of frames.entries()) {
      if (frame[0] === FrameKind.RaftBatch) {
        batches?.push(frame);
        continue;
      }
      batches ??= frames.slice(0, position);
      try {
        this.#options.control(node, frame);
      } catch (error) {
        this.breakLink(node, toFlotillaError(error));
      }
    }
    if ((batches ?? frames).length > 0) this.#loop?.frames(node, batches ?? frames);
  }

  // Adding and dropping links

  #add(node: LinkedNode): PeerLink {
    const link = new PeerLink(node, {
      runtime: this.#options.runtime,
      supports: (address) => this.#transports.supports(address),
      dial: (dialled) => this.#dialling.dialPeer(dialled),
      dialAt: (dialled, address) => this.#dialling.dialToReplace(dialled, address),
    });
    this.#links.set(node.id, link);
    this.#dialling.begin(link);
    return link;
  }

  #drop(link: PeerLink): void {
    link.stopDialling();
    const { connection, node } = link;
    if (connection !== undefined) {
      this.#disconnected(link, 'the node is no longer a member', 'dropped');
      void connection.close();
    }
    this.#links.delete(node);
  }

  /** Breaks the connections of nodes that would now be refused. */
  #revalidate(): void {
    for (const { hello, connection } of this.#links.values()) {
      if (connection === undefined || hello === undefined) continue;
      try {
        this.#hellos.revalidate(hello, connection.remote);
      } catch (error) {
        connection.destroy(toFlotillaError(error));
      }
    }
  }

  // Choosing a node's connection

  readonly #memberHost: MemberConnectionHost = {
    frames: (node, frames) => this.#received(node, frames),
    serve: (from, body, signal) => this.#options.serve(from, body, signal),
    snapshotStream: (node, stream) => {
      if (this.#loop === undefined) stream.abort(notReadyForSnapshots());
      else this.#loop.snapshotStream(node, stream);
    },
    drained: (node) => this.#loop?.drained(node),
    closed: ({ node, connection }, { by, error }) => {
      const link = this.#links.get(node);
      if (link?.connection !== connection) return;
      if (by === 'broken') link.countBreak();
      this.#disconnected(link, error?.message ?? (by === 'remote' ? 'closed by the other side' : 'closed'), 'reset');
    },
  };

  #attach(connection: Connection, hello: Hello): MemberConnection {
    return new MemberConnection(connection, hello, this.#memberHost);
  }

  /** Registers a verified member's connection. Of two connections to one node, only one stays. */
  #adopt(member: MemberConnection): void {
    const { node, connection, hello } = member;
    const known = this.#closed === undefined ? this.#options.directory(node) : undefined;
    const link = this.#links.get(node) ?? (known === undefined ? undefined : this.#add(known));
    if (member.isClosed) return;
    member.admit();
    if (link === undefined || this.#closed !== undefined) {
      void connection.close();
      return;
    }
    this.#options.epochSeen?.(hello.clusterEpoch);
    for (const address of hello.addresses) link.learnAddress(address);
    const before = link.connection;
    if (before !== undefined && !this.#replaces(member, link, before)) {
      void connection.close();
      return;
    }
    const isSameProcess = hello.hostEpoch === link.hostEpoch;
    link.connected(connection, hello);
    if (before !== undefined) {
      void before.close();
      if (isSameProcess) {
        this.#options.reconnected?.(node);
        this.#loop?.drained(node);
        return;
      }
      // The node has restarted, so everything in flight to its previous process is lost.
      this.#emitBroken(node, 'the node was started anew', 'reset');
    }
    this.#options.onEvent?.({ name: 'peer.connected', peer: node, address: connection.remote.address });
    this.#options.connected?.(node, hello.hostEpoch);
    this.#loop?.connected(node);
  }

  /**
   * Whether a new connection replaces the current one. A later host epoch wins; otherwise the one dialled by the lower
   * id.
   */
  #replaces({ connection, hello }: MemberConnection, link: PeerLink, before: Connection): boolean {
    if (hello.hostEpoch !== link.hostEpoch) return hello.hostEpoch > link.hostEpoch;
    if (connection.dialled === before.dialled) return true;
    return connection.dialled === this.#dialling.isLowerThan(link.node);
  }

  #disconnected(link: PeerLink, reason: string, why: BreakKind): void {
    link.lost(reason);
    this.#emitBroken(link.node, reason, why);
    if (this.#closed === undefined && why !== 'dropped') this.#dialling.restart(link);
  }

  #emitBroken(node: number, reason: string, why: BreakKind): void {
    this.#options.onEvent?.({ name: 'peer.broken', peer: node, reason });
    this.#options.broken?.(node, why);
    this.#loop?.broken(node);
  }
}
