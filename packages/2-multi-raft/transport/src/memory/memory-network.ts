import { addressInUse, type FlotillaError, invalidArgument, shutdown, unreachable } from '@flotilla/errors/internal';
import type { Runtime } from '@flotilla/runtime';
import { systemRuntime } from '@flotilla/runtime/system';
import { Prng } from '@flotilla/runtime/virtual';
import { formatAddress, parseAddress, type ParsedAddress } from '../address/address.js';
import { transportLimits } from '../limits.js';
import { abortError, tooMany } from '../multiplex/errors.js';
import type { MessageSocket } from '../multiplex/message-socket.js';
import type { KeepAlive } from '../multiplex/liveness.js';
import { type TransportEvent, transportMetrics } from '../observe.js';
import type { TlsIdentity, TransportLimits } from '../transport.js';
import type { Delay } from './delay.js';
import type { InjectedFaults, NetworkEffect } from './injected-faults.js';
import { LinkTable } from './link-table.js';
import type { Link, LinkLoss } from './link.js';
import { MemoryNode } from './memory-node.js';
import { MemorySocket } from './memory-socket.js';
import { type MemoryListener, type MemoryNetworkSide, MemoryTransport } from './memory-transport.js';
import { NetworkCarrier } from './network-carrier.js';

/** Options for `MemoryNetwork`. */
export interface MemoryNetworkOptions {
  /** The runtime whose clock, timers and turns deliver the messages (default: the system's). */
  readonly runtime?: Runtime;
  /** Seed for all delays and losses (default: drawn from the runtime). */
  readonly seed?: number | string;
  /** The latency between any two nodes, until changed by `setLatency` (default 0). */
  readonly latency?: Delay;
  /** The limits of transports that have none of their own. */
  readonly limits?: Partial<TransportLimits>;
}

/** Options for `MemoryNetwork.transport`. */
export interface MemoryTransportOptions {
  /** The node's own clock (default: the network's). While it is paused, nothing is delivered to the node. */
  readonly runtime?: Runtime;
  readonly limits?: Partial<TransportLimits>;
  /** By default there is none, so a half-open connection lasts until it is used. */
  readonly keepAlive?: KeepAlive;
  /** The node's identity by certificate. With one, its connections do not count as loopback. */
  readonly tls?: TlsIdentity;
  readonly observe?: (event: TransportEvent) => void;
}

/**
 * A network in memory for tests, simulations and demonstrations. Connections behave like TCP: ordered, with
 * back-pressure, and broken after a loss. Faults are set for each directed link.
 *
 * With a virtual runtime, the seed determines all arrivals, which happen in the order of (time, source, sequence).
 */
export class MemoryNetwork {
  readonly #runtime: Runtime;
  readonly #limits: Partial<TransportLimits>;
  readonly #links: LinkTable;
  readonly #carrier: NetworkCarrier;
  readonly #transports = new Map<string, Set<MemoryTransport>>();
  readonly #listeners = new Map<string, MemoryListener>();
  #nextPort = 1;
  readonly #injected: InjectedFaults = { lost: 0, held: 0, stalled: 0, broken: 0, crashed: 0, throttled: 0 };
  /**
   * Called synchronously when a fault affects something sent from one node to another. For a crash, both are the
   * crashed node. Can be replaced at any time.
   */
  onInjected: ((effect: NetworkEffect, from: string, to: string) => void) | undefined;

  constructor(options: MemoryNetworkOptions = {}) {
    this.#runtime = options.runtime ?? systemRuntime;
    this.#links = new LinkTable(new Prng(options.seed ?? this.#runtime.random()), options.latency ?? 0);
    this.#limits = options.limits ?? {};
    this.#carrier = new NetworkCarrier(this.#runtime, (effect, from, to) => this.#inject(effect, from, to));
  }

  /** Counts the effects of all faults so far. */
  get injected(): Readonly<InjectedFaults> {
    return this.#injected;
  }

  /** The transports that a node has now, for their metrics. */
  transportsOf(node: string): readonly MemoryTransport[] {
    return [...(this.#transports.get(nodeName(node)) ?? [])];
  }

  /**
   * Creates a node's transport with the scheme `mem:`. It can listen on `mem://<node>` and `mem://<node>:<port>`. A
   * crashed node is running again once it has a new transport.
   *
   * @throws {FlotillaError} InvalidArgument for a name that is not a valid host name; InvalidConfig for limits
   */
  transport(node: string, options: MemoryTransportOptions = {}): MemoryTransport {
    const name = nodeName(node);
    const runtime = options.runtime ?? this.#runtime;
    const side = new MemoryNode(name, runtime, runtime === this.#runtime, options.tls);
    if (this.#carrier.powerOn(name)) {
      for (const link of this.#links.all()) if (link.to === name) this.#carrier.breakLossy(link);
    }
    const transport = new MemoryTransport(side, this.#side, {
      runtime,
      limits: transportLimits({ ...this.#limits, ...options.limits }),
      keepAlive: options.keepAlive,
      metrics: transportMetrics(),
      observe: options.observe ?? ((): void => {}),
    });
    const transports = this.#transports.get(name) ?? new Set();
    transports.add(transport);
    this.#transports.set(name, transports);
    return transport;
  }

  /**
   * Connects without a handshake, to do what an honest peer never does. The caller sends raw messages.
   *
   * @throws {FlotillaError} InvalidArgument, Unreachable, Overloaded
   */
  connectRaw(from: string, address: string): Promise<MessageSocket> {
    const node = new MemoryNode(nodeName(from), this.#runtime, true, undefined);
    return this.#connect(node, parseAddress(address), new AbortController().signal);
  }

  // Faults

  /** Sets the latency of all links, or of one. For one link, undefined restores the common latency. */
  setLatency(latency: Delay, from?: undefined, to?: undefined): void;
  setLatency(latency: Delay | undefined, from: string, to: string): void;
  setLatency(latency: Delay | undefined, from?: string, to?: string): void {
    if (from !== undefined && to !== undefined) {
      this.#link(from, to).latency = latency ?? this.#links.latency;
    } else if (latency !== undefined) {
      this.#links.setLatency(latency);
    }
  }

  /** Sets the bandwidth of all links, or of one, in bytes per second; undefined: unlimited. */
  setBandwidth(bytesPerSecond: number | undefined, from?: string, to?: string): void {
    if (from !== undefined && to !== undefined) {
      this.#link(from, to).bytesPerSecond = bytesPerSecond;
    } else {
      this.#links.setBandwidth(bytesPerSecond);
    }
  }

  /** Sets the probabilities of stalls and breaks on one link. */
  setLoss(loss: LinkLoss, from: string, to: string): void {
    this.#link(from, to).loss = loss;
  }

  /**
   * Cuts one direction: everything sent or in transit that way is lost, and the sender is not notified. New dials need
   * both directions and time out. A connection that lost something breaks when the link heals.
   */
  cut(from: string, to: string): void {
    this.#link(from, to).cut = true;
  }

  /** Ends a cut. Connections that lost something break now. */
  heal(from: string, to: string): void {
    this.#carrier.heal(this.#link(from, to));
  }

  /** Delays everything that arrives in one direction; nothing is lost. */
  clog(from: string, to: string): void {
    this.#link(from, to).clogged = true;
  }

  /** Delivers everything that was delayed. */
  release(from: string, to: string): void {
    this.#carrier.release(this.#link(from, to));
  }

  /** Cuts both directions between two nodes. */
  disconnect(a: string, b: string): void {
    this.cut(a, b);
    this.cut(b, a);
  }

  /** Heals both directions between two nodes. */
  reconnect(a: string, b: string): void {
    this.heal(a, b);
    this.heal(b, a);
  }

  /** Cuts both directions between nodes of different groups. Nodes in no group keep their links. */
  partition(groups: readonly (readonly string[])[]): void {
    for (const [position, group] of groups.entries()) {
      for (const other of groups.slice(position + 1).flat()) {
        for (const node of group) this.disconnect(node, other);
      }
    }
  }

  /** Cuts a node off from all others, including nodes that join the network later. */
  isolate(node: string): void {
    this.#links.isolate(nodeName(node));
  }

  /** Ends an isolation: heals all links of the node. */
  rejoin(node: string): void {
    const name = nodeName(node);
    this.#links.endIsolation(name);
    for (const link of this.#links.of(name)) this.#carrier.heal(link);
  }

  /** Heals and releases all links. Latencies, bandwidths and losses stay, and crashed nodes stay down. */
  restore(): void {
    this.#links.endIsolations();
    for (const link of this.#links.all()) {
      this.#carrier.heal(link);
      this.#carrier.release(link);
    }
  }

  /**
   * Breaks all connections between two nodes. `dropped`: both sides learn it now, and nothing more arrives.
   * `delivered`: the dialling side learns it now, the other side only after everything in transit has arrived. That may
   * be later than messages on a new connection, so frames can arrive out of order, and twice if the sender repeats
   * them.
   */
  breakConnections(a: string, b: string, options: { readonly inFlight?: 'dropped' | 'delivered' } = {}): void {
    this.#carrier.breakBetween(nodeName(a), nodeName(b), options.inFlight ?? 'dropped');
  }

  /**
   * Ends all transports of a node immediately. `reset`: the process died, and its system notifies the peers. `silence`:
   * the computer lost power, so the peers are not notified; dials time out, and old connections are noticed only when
   * they are used after the node has restarted.
   */
  crash(node: string, options: { readonly peers?: 'reset' | 'silence' } = {}): void {
    const name = nodeName(node);
    this.#inject('crashed', name, name);
    if (options.peers === 'silence') this.#carrier.powerOff(name);
    const error = shutdown(`node ${name} crashed`);
    for (const transport of this.#transports.get(name) ?? []) transport.destroy(error);
    this.#transports.delete(name);
  }

  #inject(effect: NetworkEffect, from: string, to: string): void {
    this.#injected[effect]++;
    this.onInjected?.(effect, from, to);
  }

  #link(from: string, to: string): Link {
    return this.#links.link(nodeName(from), nodeName(to));
  }

  // What transports ask for

  readonly #side: MemoryNetworkSide = {
    bind: (listener, address) => this.#bind(listener, address),
    unbind: (address) => {
      this.#listeners.delete(address);
    },
    connect: (node, address, signal) => this.#connect(node, address, signal),
  };

  #bind(listener: MemoryListener, address: ParsedAddress): string {
    let bound = formatAddress(address);
    if (address.port === 0) {
      do bound = formatAddress({ ...address, port: this.#nextPort++ });
      while (this.#listeners.has(bound));
    }
    if (this.#listeners.has(bound)) {
      throw addressInUse(bound, `${bound} already has a listener; port 0 picks a free port`);
    }
    this.#listeners.set(bound, listener);
    return bound;
  }

  #connect(node: MemoryNode, address: ParsedAddress, signal: AbortSignal): Promise<MessageSocket> {
    const url = formatAddress(address);
    const there = this.#links.link(node.name, address.host);
    const back = this.#links.link(address.host, node.name);
    return new Promise((resolve, reject) => {
      const onAbort = (): void => reject(abortError(`dialling ${url}`, signal));
      signal.addEventListener('abort', onAbort, { once: true });
      const refuse = (error: Error): void => {
        this.#carrier.transmit(back, undefined, { deliver: () => node.deliver(() => reject(error)) });
      };
      this.#carrier.transmit(there, undefined, {
        deliver: () => {
          const listener = this.#listeners.get(url);
          if (listener === undefined) return refuse(noListener(url));
          if (!listener.admits()) return refuse(tooMany(`connections of ${url}`, listener.connectionsMax));
          const loopback = listener.node.tls === undefined && node.tls === undefined;
          const dialled = new MemorySocket(
            node,
            there,
            { address: url, tls: listener.node.tls, loopback },
            this.#carrier,
          );
          const accepted = new MemorySocket(
            listener.node,
            back,
            { address: `mem://${node.name}`, tls: node.tls, loopback },
            this.#carrier,
          );
          MemorySocket.join(dialled, accepted);
          this.#carrier.opened(dialled);
          listener.node.deliver(() => listener.accept(accepted));
          this.#carrier.transmit(back, accepted, {
            deliver: () =>
              node.deliver(() => {
                if (signal.aborted) dialled.destroy(abortError(`dialling ${url}`, signal));
                else resolve(dialled);
              }),
          });
        },
      });
    });
  }
}

function nodeName(name: string): string {
  const address = parseAddress(`mem://${name}`);
  if (address.port !== undefined) {
    throw invalidArgument('node', 'must be a valid host name', {
      message: `invalid node name ${JSON.stringify(name)}`,
    });
  }
  return address.host;
}

function noListener(address: string): FlotillaError<'Unreachable'> {
  return unreachable(address, `nobody listens on ${address}`);
}
