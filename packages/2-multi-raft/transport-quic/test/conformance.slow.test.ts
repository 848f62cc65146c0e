import { transportConformance } from '@flotilla/transport/conformance';
import { describe, test } from 'vitest';
import { conformanceOptions, underTest } from './under-test.js';

describe('QUIC with certificates on both sides', () => {
  transportConformance(
    { describe, test },
    { create: (limits) => underTest(conformanceOptions(limits)), supports: { ports: true } },
  );
});

describe('WebTransport, dialled without a browser', () => {
  transportConformance(
    { describe, test },
    {
      create: (limits) => underTest(conformanceOptions(limits), (transport) => transport, 'wt'),
      supports: { ports: true },
    },
  );
});
