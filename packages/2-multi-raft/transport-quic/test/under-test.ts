import { systemRuntime } from '@flotilla/runtime/system';
import type { Transport, TransportLimits } from '@flotilla/transport';
import type { TransportUnderTest } from '@flotilla/transport/conformance';
import { quicTransport, type QuicTransportOptions } from '@flotilla/transport-quic';
import { patientLimits, suiteRuntime } from '../../transport/test/real-time-conformance.js';
import { makeCluster } from './certificates.js';
import { rawPeer, silentPort, unreachableAddress } from './raw-peers.js';

const cluster = makeCluster();

/** Options for the conformance suite, whose subject is neither the speed of a handshake nor that of a keep-alive. */
export function conformanceOptions(limits: Partial<TransportLimits>): QuicTransportOptions {
  return {
    // A lost packet of a handshake is sent again after 1, 2, 4 and 8 s. More time would slow down the tests on Deno,
    // which learns of a closed port only by this timeout.
    limits: {
      ...patientLimits(limits),
      ...(limits.handshakeTimeoutMs === undefined && { handshakeTimeoutMs: 20_000 }),
    },
    // The default ends a connection after 3 s of silence, which a proxy on a busy computer can cause.
    keepAlive: { intervalMs: 1_000, missedMax: 30 },
  };
}

/** Two QUIC transports on real sockets, for the conformance suite. */
export async function underTest(
  given: QuicTransportOptions,
  listening: (transport: Transport) => Transport = (transport) => transport,
  scheme: 'quic' | 'wt' = 'quic',
): Promise<TransportUnderTest> {
  const { tls } = await cluster;
  const silent = await silentPort();
  const options = { runtime: systemRuntime, tls, ...given };
  return {
    dialler: quicTransport(options),
    listener: listening(quicTransport(options)),
    runtime: suiteRuntime(),
    address: `${scheme}://127.0.0.1:0`,
    unreachable: (await unreachableAddress()).replace('quic', scheme),
    silent: silent.address.replace('quic', scheme),
    connectRaw: (address) => rawPeer(address, tls),
    settle: (work) => work,
    dispose: () => silent.close(),
  };
}
