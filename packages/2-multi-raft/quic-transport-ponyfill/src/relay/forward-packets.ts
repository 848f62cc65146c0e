import type { RemoteInfo, Socket } from 'node:dgram';
import type { MessagePort } from 'node:worker_threads';
import type { PeerAddress } from '../session.js';
import type { Flow, FlowTable } from './flow-table.js';

/** Options for `forwardPackets`. */
export interface ForwardOptions {
  /** The IP address and port to which clients send. */
  readonly front: PeerAddress;
  /** The loopback address of the library's listener. */
  readonly back: PeerAddress;
  /** Whether browsers dial this port. Chromium closes a connection that gets a packet of 1,473 bytes. */
  readonly isForBrowsers: boolean;
}

/** What the relay cannot find out in its thread. */
export interface HostFacts {
  /** How many file descriptors the process may have; Infinity if unknown. */
  readonly descriptorsMax: number;
  /** Loopback addresses that names of this computer stand for, although no interface lists them. */
  readonly namedAddresses: readonly string[];
  /** Whether the public port is on loopback, which carries packets of any size. */
  readonly isLoopback: boolean;
}

/** A request to the relay. Each gets an answer, in order. */
export type RelayRequest =
  | { readonly type: 'bind' | 'close' }
  | { readonly type: 'hold' | 'release'; readonly alias: string }
  /** Follows each question. The packets for these aliases are dropped, and the others are sent. */
  | { readonly type: 'answer-handshakes'; readonly except: readonly string[] };

/** The relay holds packets with which the library answers handshakes, until their connections have been checked. */
export interface RelayQuestion {
  readonly type: 'holding';
  /** Their aliases, if each has had just one connection. */
  readonly only: readonly string[] | undefined;
}

export interface RelayAnswer {
  /** For `bind` the bound address, and for `hold` that of the client. */
  readonly address?: PeerAddress | undefined;
  readonly error?: string;
}

/**
 * Forwards packets between clients and the library's listener, and answers the requests on a port.
 *
 * The source text of this function runs in the relay's thread, so it must not use any value outside itself.
 */
export function forwardPackets(
  requests: MessagePort,
  options: ForwardOptions & HostFacts,
  Table: typeof FlowTable,
): void {
  const { front, back, descriptorsMax, namedAddresses, isLoopback, isForBrowsers } = options;
  /**
   * Fits the smallest MTU of IPv6, 1,280 bytes. The library's longer probes are lost here, so it settles on this size.
   */
  const PACKET_BYTES_MAX = isLoopback && !isForBrowsers && !('Deno' in globalThis) ? Infinity : 1_232;
  /** The most packets that are held for one flow. The library sends lost ones again. */
  const HELD_PACKETS_MAX = 32;
  /** Room for the library's bursts; the system may grant less. Deno instead allocates this much for each packet. */
  const BUFFER_BYTES = 'Deno' in globalThis ? 2_048 : 8 * 1024 * 1024;
  const SPARE_FLOWS_MAX = Math.min(1_024, Math.ceil(descriptorsMax / 4));
  /** The descriptors from here on are reserved for files, as for connections over TCP. */
  const FILES_FROM = descriptorsMax - Math.min(64, Math.ceil(descriptorsMax / 5));
  /** Flows without a session also give way to other servers and to HTTP. */
  const TIGHT_FROM = FILES_FROM - 2 * Math.min(256, Math.ceil(FILES_FROM / 8));
  const SWEEP_MS = 5_000;
  /** How often a wildcard listener looks for new addresses of this computer. */
  const SCAN_MS = 1_000;

  const { createHmac, randomBytes } = process.getBuiltinModule('node:crypto');
  const { createSocket } = process.getBuiltinModule('node:dgram');
  const { once } = process.getBuiltinModule('node:events');
  const { closeSync, openSync } = process.getBuiltinModule('node:fs');
  const { networkInterfaces } = process.getBuiltinModule('node:os');

  const secret = randomBytes(32);
  const fronts = new Map<string, Socket>();
  const backs = new Map<Flow, Socket>();
  /** Packets of handshakes: those that the open question is about, and those that have come since. */
  let asked: Map<Flow, Buffer[]> | undefined;
  let held = new Map<Flow, Buffer[]>();
  /**
   * The first Initial packet of a flow is of its first connection. Any further one may be of another, and only an
   * Initial packet can give a client its keys.
   */
  const handshakes = new WeakMap<Flow, { initials: number; isApproved: boolean }>();
  const flows = new Table({
    spareFlowsMax: SPARE_FLOWS_MAX,
    hash: (text) => createHmac('sha256', secret).update(text).digest().readUInt32BE(),
    removed: (flow) => {
      for (const packets of [asked, held]) packets?.delete(flow);
      void close(backs, flow);
    },
  });
  const timers = [setInterval(() => flows.sweep(), SWEEP_MS)];
  let { port } = front;

  /** Adds a socket to a table. One that cannot be bound leaves the table again, so that it is tried anew. */
  function open<Key>(table: Map<Key, Socket>, key: Key, at: PeerAddress): Socket {
    let isBound = false;
    const socket = createSocket({
      type: at.hostname.includes(':') ? 'udp6' : 'udp4',
      // All hosts are IP addresses, so a packet need not wait. Binding must, or nobody would hear its events.
      lookup: (host, _family, found) => (isBound ? found(null, host, 0) : process.nextTick(found, null, host)),
      recvBufferSize: BUFFER_BYTES,
      sendBufferSize: BUFFER_BYTES,
    });
    const unbound = (): void => void close(table, key);
    table.set(key, socket);
    // Later errors lose a packet, which QUIC sends again.
    socket.on('error', () => undefined).once('error', unbound);
    return socket.bind({ address: at.hostname, port: at.port, exclusive: true }, () => {
      isBound = true;
      socket.off('error', unbound);
    });
  }

  async function close<Key>(table: Map<Key, Socket>, key: Key): Promise<void> {
    const socket = table.get(key);
    table.delete(key);
    if (socket !== undefined) await new Promise<void>((resolve) => socket.close(resolve));
  }

  function openFront(local: string): Socket {
    return open(fronts, local, { hostname: local, port }).on('message', (packet: Buffer, from: RemoteInfo) => {
      // Nothing can be sent to port 0.
      const flow =
        from.port === 0 ? undefined : flows.route(packet, { local, hostname: from.address, port: from.port });
      if (flow === undefined || !(backs.has(flow) || makeRoom(flow))) return;
      (backs.get(flow) ?? openBack(flow)).send(packet, back.port, back.hostname);
    });
  }

  /** Whether a flow may have a socket. If not, its client sends again, and in the end falls back. */
  function makeRoom(flow: Flow): boolean {
    if (descriptorsMax === Infinity) return true;
    let next = nextDescriptor();
    while (next >= TIGHT_FROM && flows.evict(flow)) next = nextDescriptor();
    return next < FILES_FROM;
  }

  /** The system assigns the lowest free number, which shows how many are in use. */
  function nextDescriptor(): number {
    try {
      const descriptor = openSync('/proc/self/limits', 'r');
      closeSync(descriptor);
      return descriptor;
    } catch {
      return descriptorsMax;
    }
  }

  function openBack(flow: Flow): Socket {
    // The library's port is free at every alias, because the library keeps others from binding it on all addresses.
    return open(backs, flow, { hostname: flow.alias, port: back.port }).on(
      'message',
      (packet: Buffer, from: RemoteInfo) => {
        if (packet.length > PACKET_BYTES_MAX || from.port !== back.port || from.address !== back.hostname) return;
        if (isOfHandshake(packet)) hold(flow, packet);
        else sendToClient(flow, packet);
      },
    );
  }

  function sendToClient({ path }: Flow, packet: Buffer): void {
    fronts.get(path.local)?.send(packet, path.port, path.hostname);
  }

  /**
   * A long header, except that of a Retry or a Version Negotiation, which belong to no connection (RFC 9000 section
   * 17.2).
   */
  function isOfHandshake(packet: Buffer): boolean {
    const [first = 0] = packet;
    return (first & 0x80) !== 0 && (first & 0x30) !== 0x30 && packet.subarray(1, 5).some((byte) => byte !== 0);
  }

  /** Without these packets a client has no keys, so it can read nothing that its connection was given by mistake. */
  function hold(flow: Flow, packet: Buffer): void {
    const state = handshakes.get(flow) ?? { initials: 0, isApproved: false };
    handshakes.set(flow, state);
    if (isInitial(packet)) state.initials++;
    else if (state.isApproved) return sendToClient(flow, packet);
    const packets = held.get(flow) ?? [];
    if (packets.length < HELD_PACKETS_MAX) held.set(flow, [...packets, packet]);
    ask();
  }

  /** It comes first among the packets of a datagram (RFC 9000 section 12.2). */
  function isInitial([first = 0]: Buffer): boolean {
    return (first & 0x30) === 0;
  }

  function ask(): void {
    if (asked !== undefined || held.size === 0) return;
    [asked, held] = [held, new Map<Flow, Buffer[]>()];
    const waiting = [...asked.keys()];
    const only = waiting.some((flow) => handshakes.get(flow)?.initials !== 1)
      ? undefined
      : waiting.map(({ alias }) => alias);
    requests.postMessage({ type: 'holding', only } satisfies RelayQuestion, []);
  }

  function answerHandshakes(tainted: ReadonlySet<string>): void {
    for (const [flow, packets] of asked ?? []) {
      if (tainted.has(flow.alias)) continue;
      for (const packet of packets) sendToClient(flow, packet);
      handshakes.set(flow, { initials: handshakes.get(flow)?.initials ?? 0, isApproved: true });
      const later = held.get(flow) ?? [];
      for (const packet of later) if (!isInitial(packet)) sendToClient(flow, packet);
      if (later.some(isInitial)) held.set(flow, later.filter(isInitial));
      else held.delete(flow);
    }
    asked = undefined;
    ask();
  }

  /** Gives each address of this computer its own socket, so that answers come from the address that was called. */
  async function scan(): Promise<void> {
    const addresses = Object.entries(networkInterfaces()).flatMap(([name, entries = []]) =>
      entries
        .filter(({ family }) => family === 'IPv4' || front.hostname === '::')
        .map(({ address }) => (address.startsWith('fe80:') ? `${address}%${name}` : address)),
    );
    const current = new Set([...addresses, ...namedAddresses]);
    for (const local of fronts.keys()) if (!current.has(local)) void close(fronts, local);
    const added = [...current].filter((local) => !fronts.has(local));
    await Promise.all(
      added.map((local) =>
        once(openFront(local), 'listening').catch((error: NodeJS.ErrnoException) => {
          // A new IPv6 address can be bound only after a moment.
          if (error.code !== 'EADDRNOTAVAIL') throw error;
        }),
      ),
    );
  }

  async function bind(): Promise<PeerAddress> {
    const socket = openFront(front.hostname);
    await once(socket, 'listening');
    port = socket.address().port;
    if (front.hostname === '0.0.0.0' || front.hostname === '::') {
      // This socket has shown that the port is free on all addresses.
      await close(fronts, front.hostname);
      await scan();
      // A new address that cannot be bound must not end the service at the others. The next scan tries it again.
      timers.push(setInterval(() => void scan().catch(() => undefined), SCAN_MS));
    }
    return { hostname: front.hostname, port };
  }

  async function closeAll(): Promise<void> {
    for (const timer of timers) clearInterval(timer);
    // The packets with which the library has closed its connections get a turn.
    await new Promise((resolve) => setTimeout(resolve, 1));
    await Promise.all([...fronts.keys()].map((local) => close(fronts, local)));
    await Promise.all([...backs.keys()].map((flow) => close(backs, flow)));
  }

  async function serve(request: RelayRequest): Promise<RelayAnswer> {
    if (request.type === 'bind') return { address: await bind() };
    if (request.type === 'hold') return { address: flows.hold(request.alias) };
    if (request.type === 'release') flows.release(request.alias);
    else if (request.type === 'answer-handshakes') answerHandshakes(new Set(request.except));
    else await closeAll();
    return {};
  }

  let answered = Promise.resolve();
  requests.on('message', (request: RelayRequest) => {
    answered = answered
      .then(() => serve(request))
      .catch((error: Error): RelayAnswer => ({ error: error.message }))
      .then((answer) => requests.postMessage(answer, []));
  });
}
