import { systemRuntime } from '@flotilla/runtime/system';
import { describe, test } from 'vitest';
import { underTest } from '../test/memory-under-test.js';
import { patientLimits, suiteRuntime } from '../test/real-time-conformance.js';
import { transportConformance } from './conformance.js';
import { MemoryNetwork } from './memory.js';

describe('the memory network in real time', () => {
  transportConformance(
    { describe, test },
    {
      create: async (limits) =>
        underTest(new MemoryNetwork({ runtime: systemRuntime }), suiteRuntime(), (work) => work, patientLimits(limits)),
      supports: { ports: true },
    },
  );
});
