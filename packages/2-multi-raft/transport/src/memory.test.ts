import { VirtualWorld } from '@flotilla/runtime/virtual';
import { describe, test } from 'vitest';
import { type Settle, underTest } from '../test/memory-under-test.js';
import { transportConformance } from './conformance.js';
import { exponentialDelay, MemoryNetwork } from './memory.js';

const latencies = {
  'without latency': 0,
  'with an exponential latency': exponentialDelay(10, { minMs: 1, maxMs: 200 }),
};

for (const [name, latency] of Object.entries(latencies)) {
  describe(`the memory network in virtual time ${name}`, () => {
    transportConformance(
      { describe, test },
      {
        create: async (limits) => {
          const world = new VirtualWorld({ seed: name });
          const runtime = world.createRuntime();
          const network = new MemoryNetwork({ runtime, latency, seed: name });
          const settle: Settle = (work) => world.settle(work, { deadlineMs: 600_000 });
          return underTest(network, runtime, settle, limits, world.createRuntime());
        },
        supports: { ports: true },
      },
    );
  });
}
