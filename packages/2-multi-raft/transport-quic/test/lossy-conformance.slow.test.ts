import type { Transport } from '@flotilla/transport';
import { transportConformance } from '@flotilla/transport/conformance';
import { afterAll, beforeAll, describe, test } from 'vitest';
import { suiteRuntime } from '../../transport/test/real-time-conformance.js';
import { LossyListening } from './lossy-transport.js';
import { ProxyProcess } from './proxy-process.js';
import { conformanceOptions, underTest } from './under-test.js';

/**
 * At a loss of 5 %, QUIC sends only a few packets in a round trip, so a stream of 24 MiB takes thousands of them. On a
 * busy computer, each round trip also waits for the scheduler. Only a hang lasts this long, in ms.
 */
const HANG_MS = 900_000;

for (const percent of process.env['FLOTILLA_FULL'] === '1' ? [1, 5] : [5]) {
  describe(`QUIC that loses ${percent} % of its packets, and reorders the others`, { timeout: 2 * HANG_MS }, () => {
    let proxies: ProxyProcess;
    beforeAll(async () => {
      proxies = await ProxyProcess.start();
    });
    afterAll(() => proxies.close());
    const conditions = { lossRate: percent / 100, delayMs: { min: 0, max: 1.5 } };
    const behindProxy = (transport: Transport) => new LossyListening(transport, proxies, conditions);
    transportConformance(
      { describe, test },
      {
        create: async (limits) => ({
          ...(await underTest(conformanceOptions(limits), behindProxy)),
          runtime: suiteRuntime(HANG_MS),
        }),
        supports: { ports: true },
      },
    );
  });
}
