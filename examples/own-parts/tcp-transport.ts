// A transport over plain TCP. It authenticates nobody, so it listens only on this computer.
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import type { Transport } from 'flotilla';
import { type Carrier, type CarrierOptions, carrierTransport, isLoopbackAddress } from 'flotilla/parts';
import { TcpSocket } from './tcp-socket.ts';

const tcp: Carrier = {
  schemes: ['tcp:'],

  async listen({ host, port }, accept) {
    if (!isLoopbackAddress(host)) throw new Error('plain TCP would give all rights to everybody on the network');
    const server = createServer((socket) => {
      const ip = socket.remoteFamily === 'IPv6' ? `[${socket.remoteAddress}]` : socket.remoteAddress;
      accept(new TcpSocket(socket, `tcp://${ip}:${socket.remotePort}`));
    });
    await once(server.listen({ host, port, exclusive: true }), 'listening');
    return { port: (server.address() as AddressInfo).port, close: () => void server.close() };
  },

  async connect({ host, port, url }, signal) {
    const socket = connect({ host, port });
    signal.addEventListener('abort', () => socket.destroy());
    await once(socket, 'connect', { signal });
    return new TcpSocket(socket, url);
  },
};

export function tcpTransport(options?: CarrierOptions): Transport {
  return carrierTransport(tcp, options);
}
