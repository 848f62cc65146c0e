import { transportConformance } from '@flotilla/transport/conformance';
import { describe, test } from 'vitest';
import { underTest } from './under-test.js';

describe('QUIC with certificates on both sides', () => {
  transportConformance({ describe, test }, { create: underTest, supports: { ports: true } });
});

describe('WebTransport, dialled without a browser', () => {
  transportConformance(
    { describe, test },
    { create: (limits) => underTest(limits, (transport) => transport, 'wt'), supports: { ports: true } },
  );
});
