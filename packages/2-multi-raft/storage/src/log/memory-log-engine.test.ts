import { describe, test } from 'vitest';
import { logEngineConformance } from '../conformance/log-engine-suite.js';
import { MemoryLogEngine } from './memory-log-engine.js';

describe('MemoryLogEngine', () => {
  logEngineConformance(
    { describe, test },
    {
      create: async () => {
        let engine: MemoryLogEngine | undefined;
        return {
          open: async () => (engine = engine?.reopen() ?? new MemoryLogEngine()),
          // It claims to survive nothing else.
          abandon: (open) => open.close(),
        };
      },
      supports: { lock: false },
    },
  );
});
