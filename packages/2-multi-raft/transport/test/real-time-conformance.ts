// For slow tests that run the conformance suite on the real clock: limits that only a hang can reach.
import type { Runtime } from '@flotilla/runtime';
import { systemRuntime } from '@flotilla/runtime/system';
import type { TransportLimits } from '../src/index.js';

/** How long the suite waits for an event by its own clock, in ms. */
const SUITE_WAIT_MS = 20_000;

/** A clock on which the suite's own waits last `waitMs`. If they end before the test's timeout, they name the hang. */
export function suiteRuntime(waitMs = 100_000): Runtime {
  return {
    ...systemRuntime,
    setTimer: (delayMs, callback) => systemRuntime.setTimer((delayMs * waitMs) / SUITE_WAIT_MS, callback),
  };
}

/**
 * The limits that a test of the suite asks for, with more time for handshakes. A handshake timeout under a second
 * stays, because its peer never answers. In the other test of that timeout, an honest dial must be faster than it.
 */
export function patientLimits(limits: Partial<TransportLimits>): Partial<TransportLimits> {
  const { handshakeTimeoutMs: ms } = limits;
  return { ...limits, handshakeTimeoutMs: ms === undefined ? 60_000 : ms < 1_000 ? ms : 8 * ms };
}
