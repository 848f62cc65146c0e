import { invalidConfig } from '@flotilla/errors/internal';
import { formatAddress, parseAddress, type ParsedAddress } from '../address/address.js';
import { Acceptor, type ListenOptions } from '../multiplex/acceptor.js';
import { ConnectionSet } from '../multiplex/connection-set.js';
import type { DialOptions } from '../multiplex/dialled-connections.js';
import { transportClosed } from '../multiplex/errors.js';
import type { MessageSocket } from '../multiplex/message-socket.js';
import type { MultiplexOptions } from '../multiplex/options.js';
import type { TransportMetrics } from '../observe.js';
import type { Connection, Listener, Transport } from '../transport.js';
import type { MemoryNode } from './memory-node.js';

/** What a transport needs from its network. */
export interface MemoryNetworkSide {
  /** Binds an address and resolves port 0. @throws {FlotillaError} AddressInUse */
  bind(listener: MemoryListener, address: ParsedAddress): string;
  unbind(address: string): void;
  connect(node: MemoryNode, address: ParsedAddress, signal: AbortSignal): Promise<MessageSocket>;
}

/** Accepts connections of the memory network. */
export class MemoryListener implements Listener {
  readonly node: MemoryNode;
  readonly address: string;
  readonly connectionsMax: number;
  readonly #network: MemoryNetworkSide;
  readonly #connections: Acceptor;
  readonly #closed: () => void;
  #open = true;

  constructor(
    node: MemoryNode,
    address: ParsedAddress,
    network: MemoryNetworkSide,
    options: MultiplexOptions,
    accepting: ListenOptions,
    closed: (listener: MemoryListener) => void,
  ) {
    this.node = node;
    this.#network = network;
    this.connectionsMax = options.limits.connectionsMax;
    this.#connections = new Acceptor(options, accepting);
    this.#closed = () => closed(this);
    this.address = network.bind(this, address);
  }

  /** Whether it accepts another connection. Counts those it refuses. */
  admits(): boolean {
    return this.#connections.admits();
  }

  accept(socket: MessageSocket): void {
    this.#connections.add(socket);
  }

  close(): Promise<void> {
    this.#stop();
    return this.#connections.close();
  }

  /** Breaks all accepted connections. */
  destroy(error: Error): void {
    this.#stop();
    this.#connections.destroy(error);
  }

  #stop(): void {
    if (!this.#open) return;
    this.#open = false;
    this.#network.unbind(this.address);
    this.#closed();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/** A node's transport over the memory network, with the scheme `mem:`. */
export class MemoryTransport implements Transport {
  readonly schemes: readonly string[] = ['mem:'];
  readonly #node: MemoryNode;
  readonly #network: MemoryNetworkSide;
  readonly #options: MultiplexOptions;
  readonly #dialled: ConnectionSet;
  readonly #listeners = new Set<MemoryListener>();
  #open = true;

  /** Use `MemoryNetwork.transport` instead. */
  constructor(node: MemoryNode, network: MemoryNetworkSide, options: MultiplexOptions) {
    this.#node = node;
    this.#network = network;
    this.#options = options;
    this.#dialled = new ConnectionSet(options);
  }

  /** Counters over all connections. */
  get metrics(): Readonly<TransportMetrics> {
    return this.#options.metrics;
  }

  async listen(address: string, options: ListenOptions): Promise<Listener> {
    const parsed = memoryAddress(address);
    if (!this.#open) throw transportClosed(`listening on ${address}`);
    if (parsed.host !== this.#node.name) {
      throw invalidConfig('listen', 'the address belongs to another node', {
        message: `node ${this.#node.name} cannot listen on ${address}, which belongs to another node`,
      });
    }
    const listener = new MemoryListener(this.#node, parsed, this.#network, this.#options, options, (closed) =>
      this.#listeners.delete(closed),
    );
    this.#listeners.add(listener);
    return listener;
  }

  async dial(address: string, options: DialOptions): Promise<Connection> {
    const parsed = memoryAddress(address);
    return this.#dialled.dial(formatAddress(parsed), options, (signal) =>
      this.#network.connect(this.#node, parsed, signal),
    );
  }

  async close(): Promise<void> {
    this.#open = false;
    await Promise.all([this.#dialled.close(), ...[...this.#listeners].map((listener) => listener.close())]);
  }

  /** Simulates the end of the process: the other sides learn only what their systems notice. */
  destroy(error: Error): void {
    this.#open = false;
    this.#dialled.destroy(error);
    for (const listener of this.#listeners) listener.destroy(error);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

function memoryAddress(text: string): ParsedAddress {
  const address = parseAddress(text);
  if (address.scheme !== 'mem:') {
    throw invalidConfig('address', 'must begin with mem:', {
      message: `invalid memory network address ${text}; use mem://node or mem://node:port`,
    });
  }
  return address;
}
