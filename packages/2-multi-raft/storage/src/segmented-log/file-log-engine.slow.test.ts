import { describe, expect, test } from 'vitest';
import { onMemoryFiles } from '../../test/abandonable-files.js';
import { logEngineCrashConformance } from '../conformance/log-engine-crash-suite.js';
import { logEngineConformance } from '../conformance/log-engine-suite.js';
import { checkedLogEngine } from '../log/checked-log-engine.js';
import { MemoryLogEngine } from '../log/memory-log-engine.js';
import { teeLogEngine } from '../log/tee-log-engine.js';
import { MemoryFiles } from '../memory/memory-files.js';
import { FileLogEngine } from './file-log-engine.js';

const runtime = { randomBytes: (length: number) => new Uint8Array(length).fill(7) };
const openIn = (files: MemoryFiles, segmentBytes: number): Promise<FileLogEngine> =>
  FileLogEngine.open({ files, folder: 'log-0', runtime, segmentBytes });

for (const segmentBytes of [4096, 65_536, 1_048_576]) {
  describe(`FileLogEngine with segments of ${segmentBytes} bytes`, () => {
    logEngineConformance(
      { describe, test },
      {
        create: async () => onMemoryFiles((files) => openIn(files, segmentBytes)),
        supports: { lock: true },
      },
    );
  });
}

describe('checked(tee(FileLogEngine, MemoryLogEngine))', () => {
  logEngineConformance(
    { describe, test },
    {
      create: async () => {
        const files = new MemoryFiles();
        let memory: MemoryLogEngine | undefined;
        return {
          open: async () => {
            memory = memory?.reopen() ?? new MemoryLogEngine();
            return teeLogEngine(await openIn(files, 8192), memory);
          },
          // Its half in memory survives only `close`.
          abandon: (engine) => engine.close(),
        };
      },
      supports: { lock: false },
    },
  );
});

describe('FileLogEngine under crashes', () => {
  logEngineCrashConformance({ describe, test }, { open: (files) => openIn(files, 4096) });
});

describe('checkedLogEngine under crashes', () => {
  logEngineCrashConformance(
    { describe, test },
    { open: async (files) => checkedLogEngine(await openIn(files, 8192)), rounds: 2, randomRuns: 20 },
  );
});

test('a log that is closed while it recovers leaves no file open', async () => {
  const files = new MemoryFiles();
  const log = await openIn(files, 4096);
  await Promise.all([log.recover(), log.close()]);
  expect(files.openHandles).toEqual([]);
});
