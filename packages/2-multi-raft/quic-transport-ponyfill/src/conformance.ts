import { abortTests } from './conformance/aborts.js';
import { backPressureTests } from './conformance/back-pressure.js';
import { closingTests } from './conformance/closing.js';
import { datagramTests } from './conformance/datagrams.js';
import { limitTests } from './conformance/limits.js';
import { streamTests } from './conformance/streams.js';
import { type ConformanceRunner, type QuicConformanceOptions, suiteTest } from './conformance/suite.js';

export { conformancePeer } from './conformance/peer.js';
export type { ConformanceRunner, QuicConformanceOptions, SessionUnderTest } from './conformance/suite.js';

/**
 * Registers the tests that a session must pass on every runtime, on either side. The other side runs `conformancePeer`.
 */
export function quicConformance(runner: ConformanceRunner, options: QuicConformanceOptions): void {
  const test = suiteTest(runner, options);
  runner.describe('streams', () => streamTests(test));
  runner.describe('datagrams', () => datagramTests(test));
  runner.describe('closing', () => closingTests(test));
  if (options.framed === false) return;
  runner.describe('aborts', () => abortTests(test));
  runner.describe('back-pressure', () => backPressureTests(test));
  runner.describe('limits', () => limitTests(test));
}
