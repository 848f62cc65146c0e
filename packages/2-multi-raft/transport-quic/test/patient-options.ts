import { manualRuntime } from '../../../1-basics/runtime/test/real-io.js';
import { BEYOND_ANY_TEST_MS } from '../../quic-transport-ponyfill/test/patient-limits.js';
import type { QuicTransportOptions } from '../src/options.js';

/**
 * Options with which no timeout expires during a test. The QUIC stack has a real clock of its own, and derives its
 * connect timeout from the handshake timeout, and its idle timeout from the keep-alive.
 */
export function patientOptions(options: QuicTransportOptions = {}): QuicTransportOptions {
  return {
    runtime: manualRuntime(),
    keepAlive: { intervalMs: BEYOND_ANY_TEST_MS, missedMax: 1 },
    ...options,
    limits: { handshakeTimeoutMs: BEYOND_ANY_TEST_MS, ...options.limits },
  };
}
