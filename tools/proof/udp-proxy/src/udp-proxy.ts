import { isIPv6 } from 'node:net';
import { checkConditions, type Conditions, fateOf, seededRandom } from './conditions.js';
import { type Address, bindUdp, type UdpSocket } from './udp-socket.js';

export type Direction = 'to-target' | 'to-client';

/** Options for `startUdpProxy`. */
export interface UdpProxyOptions {
  /** The address to which packets of clients are forwarded. */
  readonly target: Address;
  /** The local address (default 127.0.0.1). The default port is 0: any free port. */
  readonly hostname?: string;
  readonly port?: number;
  /** Seed of all random numbers (default 1). */
  readonly seed?: number;
  /** Conditions of both directions, unless a direction has its own. */
  readonly conditions?: Conditions;
  readonly toTarget?: Conditions;
  readonly toClient?: Conditions;
}

/** Counters of the packets of one direction. */
export interface Counters {
  /** Packets received. */
  readonly received: number;
  /** Packets sent, including duplicates. */
  readonly forwarded: number;
  /** Packets lost at random. */
  readonly lost: number;
  /** Packets lost because the direction was cut. */
  readonly cut: number;
  readonly duplicated: number;
  /** Packets lost because they were longer than `packetBytesMax`. */
  readonly tooLong: number;
}

/** A running proxy. */
export interface UdpProxy extends AsyncDisposable {
  /** The address to which clients send. */
  readonly address: Address;
  /** A copy of the counters of a direction. */
  counters(direction: Direction): Counters;
  /** Changes the conditions for packets that arrive from now on. Packets in flight are not affected. */
  setConditions(direction: Direction, conditions: Conditions): void;
  /** Drops all packets of a direction, including those in flight, until it is healed. */
  cut(direction: Direction): void;
  heal(direction: Direction): void;
  /** Forwards new packets to another target. Clients keep their sockets. */
  retarget(target: Address): void;
  /** Gives every client a new source port towards the target, like a NAT that has lost its table. */
  rebind(): void;
  close(): Promise<void>;
}

interface Link {
  conditions: Conditions;
  readonly random: () => number;
  cut: boolean;
  readonly counters: Record<keyof Counters, number>;
}

/** Maximum number of clients with a socket. The one that was idle for longest is closed to make room. */
const MAX_CLIENTS = 4096;
/** A packet waits at most this long for bandwidth, in ms. */
const QUEUE_MS = 200;

/**
 * Starts a proxy between clients and one target. What happens to the n-th packet of a direction depends only on the
 * seed and n.
 *
 * @throws RangeError for invalid conditions, or the error of the system if the port cannot be bound
 */
export async function startUdpProxy(options: UdpProxyOptions): Promise<UdpProxy> {
  const proxy = new RunningProxy(options);
  await proxy.bind(options.hostname ?? '127.0.0.1', options.port ?? 0);
  return proxy;
}

class RunningProxy implements UdpProxy {
  #target: Address;
  readonly #links: Readonly<Record<Direction, Link>>;
  /** The socket of each client towards the target, the least recently used first. */
  readonly #clients = new Map<string, Promise<UdpSocket>>();
  /** When each direction has sent all packets that wait for its bandwidth. */
  readonly #freeAtMs: Record<Direction, number> = { 'to-target': 0, 'to-client': 0 };
  readonly #timers = new Set<ReturnType<typeof setTimeout>>();
  #front: UdpSocket | undefined;
  #closed = false;

  constructor(options: UdpProxyOptions) {
    const seed = options.seed ?? 1;
    this.#target = options.target;
    this.#links = {
      'to-target': newLink(options.toTarget ?? options.conditions ?? {}, seed),
      'to-client': newLink(options.toClient ?? options.conditions ?? {}, seed ^ 0x5bd1e995),
    };
  }

  get address(): Address {
    return this.#front?.address ?? { hostname: '', port: 0 };
  }

  async bind(hostname: string, port: number): Promise<void> {
    this.#front = await bindUdp(hostname, port, (packet, from) => this.#fromClient(packet, from));
  }

  counters(direction: Direction): Counters {
    return { ...this.#links[direction].counters };
  }

  setConditions(direction: Direction, conditions: Conditions): void {
    checkConditions(conditions);
    this.#links[direction].conditions = conditions;
  }

  cut(direction: Direction): void {
    this.#links[direction].cut = true;
  }

  heal(direction: Direction): void {
    this.#links[direction].cut = false;
  }

  retarget(target: Address): void {
    this.#target = target;
  }

  rebind(): void {
    for (const client of this.#clients.values()) void drop(client);
    this.#clients.clear();
  }

  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    for (const timer of this.#timers) clearTimeout(timer);
    const clients = [...this.#clients.values()];
    this.#clients.clear();
    await Promise.all([...clients.map(drop), this.#front?.close()]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  #fromClient(packet: Uint8Array, client: Address): void {
    const name = `${client.hostname} ${client.port}`;
    const socket = this.#clients.get(name) ?? this.#bindFor(client);
    this.#clients.delete(name);
    this.#clients.set(name, socket);
    const [oldest] = this.#clients;
    if (oldest !== undefined && this.#clients.size > MAX_CLIENTS) {
      this.#clients.delete(oldest[0]);
      void drop(oldest[1]);
    }
    this.#pass('to-target', packet.length, () => {
      // The client may have got a new socket in the meantime, or none.
      if (this.#clients.get(name) !== socket) return;
      const send = (bound: UdpSocket): void => {
        if (this.#clients.get(name) === socket) bound.send(packet, this.#target);
      };
      socket.then(send, () => this.#clients.delete(name)); // binding failed: the packet is lost, and the next one retries
    });
  }

  /** The socket that sends a client's packets to the target and receives the answers. */
  #bindFor(client: Address): Promise<UdpSocket> {
    const local = isIPv6(this.#target.hostname) ? '::' : '0.0.0.0';
    return bindUdp(local, 0, (packet) =>
      this.#pass('to-client', packet.length, () => this.#front?.send(packet, client)),
    );
  }

  #pass(direction: Direction, bytes: number, send: () => void): void {
    const link = this.#links[direction];
    link.counters.received++;
    const fate = fateOf(link.conditions, link.random);
    if (bytes > (link.conditions.packetBytesMax ?? Infinity)) {
      link.counters.tooLong++;
      return;
    }
    const nowMs = performance.now();
    const waitMs =
      Math.max(0, this.#freeAtMs[direction] - nowMs) + (bytes * 1_000) / (link.conditions.bytesPerSecond ?? Infinity);
    const delays = waitMs > QUEUE_MS ? [] : fate.map((delay) => delay + waitMs);
    if (delays.length > 0) this.#freeAtMs[direction] = nowMs + waitMs;
    if (delays.length === 0) link.counters.lost++;
    if (delays.length === 2) link.counters.duplicated++;
    for (const delay of delays) {
      if (delay < 1) this.#send(link, send);
      else this.#later(delay, () => this.#send(link, send));
    }
  }

  #later(delayMs: number, send: () => void): void {
    const timer = setTimeout(() => {
      this.#timers.delete(timer);
      send();
    }, delayMs);
    this.#timers.add(timer);
  }

  #send(link: Link, send: () => void): void {
    if (link.cut) {
      link.counters.cut++;
      return;
    }
    if (this.#closed) return;
    link.counters.forwarded++;
    send();
  }
}

async function drop(client: Promise<UdpSocket>): Promise<void> {
  const socket = await client.catch(() => undefined); // binding had failed
  await socket?.close();
}

function newLink(conditions: Conditions, seed: number): Link {
  checkConditions(conditions);
  return {
    conditions,
    random: seededRandom(seed),
    cut: false,
    counters: { received: 0, forwarded: 0, lost: 0, cut: 0, duplicated: 0, tooLong: 0 },
  };
}
