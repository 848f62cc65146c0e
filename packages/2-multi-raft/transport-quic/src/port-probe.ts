import { createSocket } from 'node:dgram';
import { isIP } from 'node:net';
import type { Runtime, Timer } from '@flotilla/runtime';

/**
 * A QUIC packet with a version reserved for negotiation tests (RFC 9000 section 15), too short to be answered. QUIC
 * listeners drop it. If the port is closed, the system answers with ICMP, which QUIC implementations ignore.
 */
const NOTHING = Uint8Array.of(0xc0, 0x1a, 0x2a, 0x3a, 0x4a, 0, 0);
/** Interval in ms and number of the packets, since one may be lost. */
const AGAIN_MS = 300;
const PACKETS_MAX = 10;

/**
 * Reports a closed UDP port if the system does: on this computer, and in most networks without a firewall in between.
 */
export type PortProbe = (hostname: string, port: number, signal: AbortSignal, closed: () => void) => void;

/**
 * Sends a packet without effect to a port at intervals, for three seconds or until the signal aborts, and calls back if
 * the port is closed. Use it only for listening ports: a dialler's port accepts only packets from its listener and
 * otherwise looks closed. Works only with numeric addresses.
 */
export function portProbe(runtime: Runtime): PortProbe {
  return (hostname, port, signal, closed) => {
    const family = isIP(hostname);
    if (family === 0 || signal.aborted) return;
    const socket = createSocket(family === 6 ? 'udp6' : 'udp4');
    let timer: Timer | undefined;
    let over = false;
    let packets = 0;
    const end = (): void => {
      if (over) return;
      over = true;
      timer?.cancel();
      signal.removeEventListener('abort', end);
      socket.close();
    };
    const send = (): void => {
      if (over) return;
      if (++packets > PACKETS_MAX) return end();
      socket.send(NOTHING);
      timer = runtime.setTimer(AGAIN_MS, send);
    };
    socket.unref();
    signal.addEventListener('abort', end);
    socket.on('error', (error: NodeJS.ErrnoException) => {
      const refused = error.code === 'ECONNREFUSED' && !over;
      end();
      if (refused) closed();
    });
    // If there is no route to the address, only the callback gets the error.
    socket.connect(port, hostname, ((error?: Error) => (error === undefined ? send() : end())) as () => void);
  };
}
