import type { TransportLimits } from '@flotilla/transport';
import { transportConformance } from '@flotilla/transport/conformance';
import { afterAll, beforeAll, describe, test } from 'vitest';
import { LossyListening } from './lossy-transport.js';
import { ProxyProcess } from './proxy-process.js';
import { underTest } from './under-test.js';

/**
 * Where packets are lost a dial needs its time, also where the suite gives it little: before a first answer nothing is
 * known of the round trip, and what is lost is sent again after 1, 2, 4, 8 s. Of hundreds of dials that lose a packet
 * in twenty, one loses four in a row.
 */
function patient(limits: Partial<TransportLimits>): Partial<TransportLimits> {
  const { handshakeTimeoutMs: given } = limits;
  return { ...limits, handshakeTimeoutMs: given === undefined ? 20_000 : 8 * given };
}

for (const percent of process.env['FLOTILLA_FULL'] === '1' ? [1, 5] : [5]) {
  describe(`QUIC that loses ${percent} % of its packets, and reorders the others`, () => {
    let proxies: ProxyProcess;
    beforeAll(async () => {
      proxies = await ProxyProcess.start();
    });
    afterAll(() => proxies.close());
    const conditions = { lossRate: percent / 100, delayMs: { min: 0, max: 1.5 } };
    transportConformance(
      { describe, test },
      {
        create: (limits) =>
          underTest(patient(limits), (transport) => new LossyListening(transport, proxies, conditions)),
        supports: { ports: true },
      },
    );
  });
}
