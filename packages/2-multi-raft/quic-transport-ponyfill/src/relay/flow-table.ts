/** The addresses between which a client's packets travel. */
export interface Path {
  /** The address of this computer to which the client sends. */
  readonly local: string;
  readonly hostname: string;
  readonly port: number;
}

/** The packets of one socket of a client. They may belong to several connections. */
export interface Flow {
  path: Path;
  /** The loopback address from which the library gets the packets. It stays when the client's port changes. */
  readonly alias: string;
  /** Its keys in the table of connection ids, the oldest first. */
  readonly ids: string[];
  /** The number of its open sessions. */
  sessions: number;
  /** Whether a packet has arrived since the last sweep. */
  isActive: boolean;
}

/** Options for `FlowTable`. */
export interface FlowTableOptions {
  /** Maximum number of flows without a session. The one that was silent for longest makes room. */
  readonly spareFlowsMax: number;
  /** An unsigned hash that clients cannot predict. */
  hash(text: string): number;
  removed(flow: Flow): void;
}

/**
 * Finds the flow to which a client's packet belongs. It reads only what all versions of QUIC leave unencrypted (RFC
 * 8999).
 *
 * The source text of this class runs in the relay's thread, so it must not use any value outside itself.
 */
export class FlowTable {
  /** The length of the library's connection ids. */
  readonly #idBytes = 20;
  /** Maximum number of connection ids that are remembered for a flow. */
  readonly #idsMax = 64;
  readonly #options: FlowTableOptions;
  readonly #byAlias = new Map<string, Flow>();
  readonly #byPath = new Map<string, Flow>();
  readonly #byId = new Map<string, Flow>();
  /** Flows without a session, the one that was silent for longest first. */
  readonly #spare = new Set<Flow>();

  constructor(options: FlowTableOptions) {
    this.#options = options;
  }

  /** The flow of a packet; undefined if it has none, and cannot start a connection. */
  route(packet: Buffer, path: Path): Flow | undefined {
    const hasLongHeader = ((packet[0] ?? 0) & 0x80) !== 0;
    const flow = hasLongHeader ? this.#ofHandshake(packet, path) : this.#ofConnection(packet, path);
    if (flow === undefined) return undefined;
    flow.isActive = true;
    if (this.#spare.delete(flow)) this.#spare.add(flow);
    return flow;
  }

  /** Keeps a flow for a new session. @returns its path; undefined if there is no such flow */
  hold(alias: string): Path | undefined {
    const flow = this.#byAlias.get(alias);
    if (flow === undefined) return undefined;
    flow.sessions++;
    this.#spare.delete(flow);
    return flow.path;
  }

  /** A session has ended. Its flow stays for the last packets. */
  release(alias: string): void {
    const flow = this.#byAlias.get(alias);
    if (flow !== undefined && --flow.sessions === 0) this.#addSpare(flow);
  }

  /** Removes the flows without a session that were silent since the last sweep. */
  sweep(): void {
    for (const flow of this.#spare) {
      if (!flow.isActive) this.#remove(flow);
      flow.isActive = false;
    }
  }

  /** Removes the flow without a session that was silent for longest. @returns false if there is none but `kept` */
  evict(kept: Flow): boolean {
    for (const flow of this.#spare) {
      if (flow === kept) continue;
      this.#remove(flow);
      return true;
    }
    return false;
  }

  #ofHandshake(packet: Buffer, path: Path): Flow | undefined {
    const key = this.#keyOf(path);
    const known = this.#byPath.get(key);
    // A client pads its first packet to 1,200 bytes (RFC 9000 section 14.1).
    if (known !== undefined || packet.length < 1_200) return known;
    const flow: Flow = { path, alias: this.#aliasFor(key), ids: [], sessions: 0, isActive: true };
    this.#byAlias.set(flow.alias, flow);
    this.#byPath.set(key, flow);
    this.#addSpare(flow);
    return flow;
  }

  /**
   * A flow follows its connection id to another port, but never to another host. The library cannot validate the new
   * path (RFC 9000 section 9.3), so a forged packet could otherwise direct a download at any computer.
   */
  #ofConnection(packet: Buffer, path: Path): Flow | undefined {
    const id = `${path.hostname} ${packet.toString('latin1', 1, 1 + this.#idBytes)}`;
    const known = this.#byId.get(id);
    if (known !== undefined) {
      if (known.path.port !== path.port) this.#move(known, path);
      return known;
    }
    const flow = this.#byPath.get(this.#keyOf(path));
    if (flow === undefined) return undefined;
    this.#byId.set(id, flow);
    flow.ids.push(id);
    for (const oldest of flow.ids.splice(0, flow.ids.length - this.#idsMax)) this.#byId.delete(oldest);
    return flow;
  }

  /**
   * An address in 127.128.0.0/9. The library ties its Retry token to it. It depends on the path, so the token proves
   * that path, and stays valid if the flow was evicted meanwhile.
   */
  #aliasFor(key: string): string {
    for (let attempt = 0; ; attempt++) {
      const bits = this.#options.hash(`${key} ${attempt}`);
      const alias = `127.${128 | (bits >>> 24)}.${(bits >>> 16) & 255}.${1 + ((bits & 0xffff) % 254)}`;
      if (!this.#byAlias.has(alias)) return alias;
    }
  }

  #move(flow: Flow, path: Path): void {
    this.#leavePath(flow);
    flow.path = path;
    // A handshake may have reached the new port first, and must stay on its flow.
    if (!this.#byPath.has(this.#keyOf(path))) this.#byPath.set(this.#keyOf(path), flow);
  }

  #addSpare(flow: Flow): void {
    flow.isActive = true;
    this.#spare.add(flow);
    const [oldest = flow] = this.#spare;
    if (this.#spare.size > this.#options.spareFlowsMax) this.#remove(oldest);
  }

  #remove(flow: Flow): void {
    this.#spare.delete(flow);
    this.#byAlias.delete(flow.alias);
    this.#leavePath(flow);
    for (const id of flow.ids) this.#byId.delete(id);
    this.#options.removed(flow);
  }

  #leavePath(flow: Flow): void {
    const key = this.#keyOf(flow.path);
    if (this.#byPath.get(key) === flow) this.#byPath.delete(key);
  }

  #keyOf({ local, hostname, port }: Path): string {
    return `${local} ${hostname} ${port}`;
  }
}
