// For slow tests that run the conformance suite on the real clock: limits that only a hang can reach.
import type { Runtime } from '@flotilla/runtime';
import { systemRuntime } from '@flotilla/runtime/system';
import type { TransportLimits } from '../src/index.js';

/** The clock of the suite's own waits, which then last 100 s. They end before the test's timeout, and name the hang. */
export const suiteRuntime: Runtime = {
  ...systemRuntime,
  setTimer: (delayMs, callback) => systemRuntime.setTimer(5 * delayMs, callback),
};

/**
 * The limits that a test of the suite asks for, with more time for handshakes. A handshake timeout under a second
 * stays, because its peer never answers. In the other test of that timeout, an honest dial must be faster than it.
 */
export function patientLimits(limits: Partial<TransportLimits>, factor = 8): Partial<TransportLimits> {
  const { handshakeTimeoutMs: ms } = limits;
  return { ...limits, handshakeTimeoutMs: ms === undefined ? 60_000 : ms < 1_000 ? ms : factor * ms };
}
