import { requireSupportedDeno } from '@flotilla/runtime/internal';
import { systemRuntime } from '@flotilla/runtime/system';
import { quicTransport } from '@flotilla/transport-quic';
import { type CertifiedTransport, type TransportSettings, webSocketTransportOf } from './web-socket.js';

/**
 * Creates the WebSocket transport, and the QUIC transport if there are certificates. QUIC's native library is loaded on
 * the first use of a `quic:` or `wt:` address.
 */
export function transportsOf(settings: TransportSettings): CertifiedTransport[] {
  requireSupportedDeno();
  const { tls, authority, allowedOrigins = [], proofs, observe, warn } = settings;
  const webSocket = webSocketTransportOf(settings);
  if (tls === undefined && authority === undefined) return [webSocket];
  const quic = quicTransport({
    runtime: systemRuntime,
    allowedOrigins,
    limits: settings.limits ?? {},
    ...(tls === undefined ? {} : { tls }),
    ...(authority === undefined ? {} : { authority }),
    ...(observe === undefined ? {} : { observe }),
    ...(warn === undefined ? {} : { warn }),
    ...(proofs === undefined ? {} : { proofs }),
  });
  return [webSocket, quic];
}
