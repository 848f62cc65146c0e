import { systemRuntime } from '@flotilla/runtime/system';
import type { Transport, TransportLimits } from '@flotilla/transport';
import type { TransportUnderTest } from '@flotilla/transport/conformance';
import { quicTransport } from '@flotilla/transport-quic';
import { makeCluster } from './certificates.js';
import { rawPeer, silentPort, unreachableAddress } from './raw-peers.js';

const cluster = makeCluster();

/** Two QUIC transports on real sockets, for the conformance suite. */
export async function underTest(
  limits: Partial<TransportLimits>,
  listening: (transport: Transport) => Transport = (transport) => transport,
  scheme: 'quic' | 'wt' = 'quic',
): Promise<TransportUnderTest> {
  const { tls } = await cluster;
  const silent = await silentPort();
  // A hundred dials at once, on a computer that has other things to do.
  const options = { runtime: systemRuntime, limits: { handshakeTimeoutMs: 10_000, ...limits }, tls };
  return {
    dialler: quicTransport(options),
    listener: listening(quicTransport(options)),
    runtime: systemRuntime,
    address: `${scheme}://127.0.0.1:0`,
    unreachable: (await unreachableAddress()).replace('quic', scheme),
    silent: silent.address.replace('quic', scheme),
    connectRaw: (address) => rawPeer(address, tls),
    settle: (work) => work,
    dispose: () => silent.close(),
  };
}
