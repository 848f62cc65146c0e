import type { Runtime } from '@flotilla/runtime';
import { type Connection, type ConnectionFlow, isFallbackFor } from '@flotilla/transport/internal';
import type { Hello } from '@flotilla/wire';
import { Redial } from './redial.js';

/** A node to be linked to. */
export interface LinkedNode {
  readonly id: number;
  /** Its addresses; empty if it cannot be dialled. */
  readonly addresses: readonly string[];
  /**
   * Whether it may vote (default true). A non-voter without an address is never dialled, and may disconnect at any
   * time.
   */
  readonly voter?: boolean;
}

/** The state of the link to one node. */
export interface LinkReport {
  readonly node: number;
  readonly connected: boolean;
  /** Address of the connection; undefined without one. */
  readonly address: string | undefined;
  /** Why the last connection ended, or could not be made; undefined while connected. */
  readonly error: string | undefined;
}

/** Options for a `PeerLink`. */
export interface PeerLinkOptions {
  readonly runtime: Runtime;
  /** Whether this node can dial the address at all. */
  readonly supports: (address: string) => boolean;
  /** Dials the node once; must not reject. */
  readonly dial: (link: PeerLink) => Promise<void>;
  /** Dials one address of a connected node, to replace its connection; must not reject. */
  readonly dialAt: (link: PeerLink, address: string) => Promise<void>;
}

/** Maximum number of remembered addresses that are not in the topology. */
const LEARNED_MAX = 4;
/** Two breaks within this time are blamed on the transport (ms). */
const REPEATED_BREAK_MS = 600_000;
/** The pauses between the dials of QUIC while its fallback is in use. */
const RETURN_PAUSES = { firstMs: 3_000, maxMs: 300_000 };
/** A transfer is under way if a part of one has arrived this recently, or if this much waits to be sent. */
const TRANSFER = { silentMs: 1_000, backlogBytes: 16_384 };

/** The link to one node: its addresses, and its connection or the last error. */
export class PeerLink {
  readonly node: number;
  isVoter: boolean;
  connection: Connection | undefined;
  /** The node's hello at its last connection; undefined if it never connected. */
  hello: Hello | undefined;
  /** The index in `dialAddresses` of the address that is dialled first: the one that worked last, or its fallback. */
  firstAddressIndex = 0;
  /** Why the last connection ended, or could not be made. */
  error: string | undefined;
  readonly #runtime: Runtime;
  readonly #supports: (address: string) => boolean;
  readonly #redial: Redial;
  readonly #returnToQuic: Redial;
  #addresses: readonly string[];
  /** Further addresses at which the node was found. It has moved, and the topology is stale. */
  readonly #learned = new Set<string>();
  #lastBreak: { readonly atMs: number; readonly hostEpoch: number } | undefined;
  /** The host epoch of the node's process with which QUIC kept breaking. */
  #epochWithoutQuic: number | undefined;

  constructor({ id, addresses, voter = true }: LinkedNode, options: PeerLinkOptions) {
    this.node = id;
    this.isVoter = voter;
    this.#addresses = addresses;
    this.#runtime = options.runtime;
    this.#supports = options.supports;
    this.#redial = new Redial(options.runtime, () => options.dial(this));
    this.#returnToQuic = new Redial(options.runtime, () => this.#dialPreferred(options.dialAt), RETURN_PAUSES);
  }

  /** The node's host epoch at its last connection; 0 if it never connected. */
  get hostEpoch(): number {
    return this.hello?.hostEpoch ?? 0;
  }

  /** Whether the node should be connected and is not. */
  get isMissing(): boolean {
    return this.connection === undefined && (this.isVoter || this.#addresses.length > 0);
  }

  get report(): LinkReport {
    const connection = this.connection;
    return {
      node: this.node,
      connected: connection !== undefined,
      address: connection?.remote.address,
      error: connection === undefined ? this.error : undefined,
    };
  }

  // Addresses

  /** The addresses that this node can dial. If there are none, the other node must dial. */
  get dialAddresses(): readonly string[] {
    return [...this.#addresses, ...this.#learned].filter((address) => this.#supports(address));
  }

  /** The address to try if the transport of `failing` does not work. */
  fallbackFor(failing: string): string | undefined {
    return this.dialAddresses.find((address) => isFallbackFor(failing, address));
  }

  /** Whether the address is the node's, from the topology or learned. */
  hasAddress(address: string): boolean {
    return this.#addresses.includes(address) || this.#learned.has(address);
  }

  /** Sets the addresses from the topology. */
  setAddresses(addresses: readonly string[]): void {
    if (this.#addresses.join(' ') === addresses.join(' ')) return;
    this.#addresses = addresses;
    this.firstAddressIndex = 0;
    if (this.dialAddresses.length === 0) this.#redial.stop();
    else this.#dialIfDisconnected();
  }

  /** Adds an address at which the node answered, or that it advertises. */
  learnAddress(address: string): void {
    if (this.hasAddress(address) || !this.#supports(address)) return;
    if (this.#learned.size >= LEARNED_MAX) this.#learned.clear();
    this.#learned.add(address);
    this.#dialIfDisconnected();
  }

  // Dialling

  /** Dials after `delayMs` and retries until connected, if the node has an address. */
  dialIn(delayMs: number): void {
    if (this.dialAddresses.length > 0) this.#redial.start(delayMs);
  }

  stopDialling(): void {
    this.#redial.stop();
    this.#returnToQuic.stop();
  }

  /** The QUIC address that the node lists before the fallback in use, unless that has kept breaking. */
  get #preferredAddress(): string | undefined {
    if (this.connection === undefined || this.#epochWithoutQuic === this.hostEpoch) return undefined;
    const [first] = this.dialAddresses;
    return first !== undefined && isFallbackFor(first, this.connection.remote.address) ? first : undefined;
  }

  async #dialPreferred(dialAt: PeerLinkOptions['dialAt']): Promise<void> {
    const address = this.#preferredAddress;
    // A new connection would end a snapshot that is on its way.
    if (address !== undefined && !isTransferring(this.connection?.flow)) await dialAt(this, address);
  }

  /** Dials at once after the addresses changed, unless the node is connected. */
  #dialIfDisconnected(): void {
    if (this.connection !== undefined) return;
    this.#redial.start(0);
    this.#redial.dialNow();
  }

  // The connection

  /** Makes this the node's connection. */
  connected(connection: Connection, hello: Hello): void {
    this.connection = connection;
    this.hello = hello;
    this.error = undefined;
    this.stopDialling();
    // The fallback also wins by chance, if the node starts between two dials, or answers late.
    if (this.#preferredAddress !== undefined) this.#returnToQuic.start(RETURN_PAUSES.firstMs);
  }

  /**
   * Call it before `lost` if the connection broke. When QUIC breaks twice with the same process, the next dial goes to
   * its `wss:` address. Every break counts, since only one side may know the cause, and both must choose alike.
   */
  countBreak(): void {
    const { hostEpoch } = this;
    const before = this.#lastBreak;
    const atMs = this.#runtime.now();
    this.#lastBreak = { atMs, hostEpoch };
    if (before?.hostEpoch !== hostEpoch || atMs - before.atMs > REPEATED_BREAK_MS) return;
    const fallback = this.connection && this.fallbackFor(this.connection.remote.address);
    if (fallback === undefined) return;
    this.firstAddressIndex = this.dialAddresses.indexOf(fallback);
    this.#epochWithoutQuic = hostEpoch;
  }

  /** The connection is gone. */
  lost(reason: string): void {
    this.connection = undefined;
    this.error = reason;
    this.#returnToQuic.stop();
  }
}

/** Whether much data travels, in either direction. */
function isTransferring(flow: ConnectionFlow | undefined): boolean {
  return flow !== undefined && (flow.transferSilentMs < TRANSFER.silentMs || flow.backlogBytes > TRANSFER.backlogBytes);
}
