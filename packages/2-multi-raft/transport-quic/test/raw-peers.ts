import { createSocket } from 'node:dgram';
import { connect } from '@flotilla/quic-transport-ponyfill';
import { PATIENT } from '../../quic-transport-ponyfill/test/patient-limits.js';
import { ALPN, quicAddress, sessionUrl } from '../src/address.js';
import type { QuicTls } from '../src/options.js';
import { type RawSession, rawSession } from './raw-session.js';

/** A UDP port that takes packets and never says a word. */
export async function silentPort(port = 0): Promise<{ readonly address: string; close(): Promise<void> }> {
  const socket = createSocket('udp4');
  await new Promise<void>((resolve, reject) => socket.once('error', reject).bind(port, '127.0.0.1', resolve));
  return {
    address: `quic://127.0.0.1:${socket.address().port}`,
    close: () =>
      new Promise((resolve) => {
        socket.close(() => resolve());
      }),
  };
}

/** A port that was just freed. It is below the range that the system assigns, so no other test gets it meanwhile. */
export async function unreachableAddress(): Promise<string> {
  const port = await silentPort(10_100 + Math.floor(Math.random() * 1_900)).catch(() => undefined);
  if (port === undefined) return unreachableAddress();
  await port.close();
  return port.address;
}

/** A QUIC connection that TLS has accepted, with nothing above it. */
export async function rawPeer(address: string, tls: QuicTls): Promise<RawSession> {
  const { ca, cert, key, serverName = 'node.flotilla' } = tls;
  const to = quicAddress(address);
  const authorities = typeof ca === 'string' ? ca : ca.join('\n');
  const session = connect(sessionUrl(to), {
    ...PATIENT,
    ...(to.mode === 'quic' ? { alpn: ALPN } : {}),
    tls: { ca: authorities, serverName, ...(to.mode === 'quic' ? { cert, key } : {}) },
  });
  await session.ready;
  return rawSession(session);
}
