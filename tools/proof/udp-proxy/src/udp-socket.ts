import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { isIPv6 } from 'node:net';

/** An address and UDP port. */
export interface Address {
  readonly hostname: string;
  readonly port: number;
}

/** A bound socket. Packets that cannot be sent are lost, as on a real network. */
export interface UdpSocket {
  readonly address: Address;
  send(packet: Uint8Array, to: Address): void;
  close(): Promise<void>;
}

/** Receives a packet. It may keep the bytes. */
export type OnPacket = (packet: Uint8Array, from: Address) => void;

/** Binds a UDP socket. On Deno this uses Deno's own sockets, as node:dgram stops working there under load. */
export async function bindUdp(hostname: string, port: number, onPacket: OnPacket): Promise<UdpSocket> {
  const { Deno: deno } = globalThis as { readonly Deno?: DenoNet };
  return deno?.listenDatagram === undefined
    ? bindOnNode(hostname, port, onPacket)
    : bindOnDeno(deno, hostname, port, onPacket);
}

async function bindOnNode(hostname: string, port: number, onPacket: OnPacket): Promise<UdpSocket> {
  const socket = createSocket(isIPv6(hostname) ? 'udp6' : 'udp4');
  socket.on('message', (packet, from) => onPacket(packet, { hostname: from.address, port: from.port }));
  socket.bind(port, hostname);
  await once(socket, 'listening');
  socket.on('error', () => undefined); // lost, as on a real network
  // A busy computer reads its sockets late. The system would then drop packets that the seed did not choose. The system
  // may grant a smaller buffer.
  socket.setRecvBufferSize(4 * 1024 * 1024);
  socket.setSendBufferSize(4 * 1024 * 1024);
  const bound = socket.address();
  return {
    address: { hostname: bound.address, port: bound.port },
    send: (packet, to) => socket.send(packet, to.port, to.hostname, () => undefined), // errors: lost
    close: async () => {
      const closed = once(socket, 'close');
      socket.close();
      await closed;
    },
  };
}

interface DenoAddress extends Address {
  readonly transport: 'udp';
}

interface DenoDatagrams extends AsyncIterable<readonly [Uint8Array, DenoAddress]> {
  readonly addr: DenoAddress;
  send(packet: Uint8Array, to: DenoAddress): Promise<number>;
  close(): void;
}

/** The part of Deno's API that is used. It is unstable and requires `--unstable-net`. */
interface DenoNet {
  listenDatagram?(options: DenoAddress): DenoDatagrams;
}

function bindOnDeno(deno: DenoNet, hostname: string, port: number, onPacket: OnPacket): UdpSocket {
  const socket = deno.listenDatagram?.({ hostname, port, transport: 'udp' });
  if (socket === undefined) throw new Error('UDP on Deno requires --unstable-net');
  const receiving = (async (): Promise<void> => {
    for await (const [packet, from] of socket) onPacket(packet, { hostname: from.hostname, port: from.port });
  })().catch(() => undefined); // the socket was closed
  return {
    address: { hostname: socket.addr.hostname, port: socket.addr.port },
    send: (packet, to) => {
      socket.send(packet, { ...to, transport: 'udp' }).catch(() => undefined); // errors: lost
    },
    close: async () => {
      socket.close();
      await receiving;
    },
  };
}
