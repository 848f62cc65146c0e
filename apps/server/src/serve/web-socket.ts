import { systemRuntime } from '@flotilla/runtime/system';
import { webSocketTransport } from '@flotilla/transport-ws';
import { isQuicAddress } from './address-kinds.js';
import type { CertifiedTransport, TransportSettings } from './transport-settings.js';

/** Creates the WebSocket transport. */
export function webSocketOf(settings: TransportSettings): CertifiedTransport {
  const { tls, allowPlain, allowedOrigins = [], proofs, listenPages = [], observe, warn } = settings;
  return webSocketTransport({
    runtime: systemRuntime,
    allowedOrigins,
    ...(tls === undefined ? {} : { tls }),
    ...(observe === undefined ? {} : { observe }),
    ...(allowPlain ? { plainOffLoopback: 'i-know-this-is-insecure' as const } : {}),
    ...(warn === undefined ? {} : { warn }),
    ...(proofs === undefined ? {} : { proofs, challenging: listenPages.filter((address) => !isQuicAddress(address)) }),
  });
}
