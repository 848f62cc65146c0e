import { KvGroups } from '@flotilla/kv/internal';
import { expect, test } from 'vitest';
import { createLogger } from '../log/logger.js';
import { logQuota, memoryCheck, memoryStatus } from './data-memory.js';

test('a quota that is used up shows in the log, in the status and as a warning of readiness', () => {
  const groups = new KvGroups();
  const lines: string[] = [];
  const write = (line: string): void => void lines.push(line);
  logQuota(groups, createLogger({ level: 'info', format: 'json', write, wallClock: () => 0 }));
  expect(memoryCheck(groups)).toMatchObject({ ok: true, warning: false, detail: 'no quota; writes are taken' });
  groups.quota.limit([{ quota: 'data', limit: 2_097_152 }]);
  for (const heapBytes of [1_800_000, 2_200_000, 100]) groups.quota.stored(1, { heapBytes, valueBytes: 0 });
  expect(lines.map((line) => /quota\.\w+/.exec(line)?.[0])).toEqual(['quota.low', 'quota.exceeded', 'quota.room']);
  groups.quota.stored(1, { heapBytes: 2_200_000, valueBytes: 0 });
  expect(memoryStatus(groups)).toEqual({
    state: 'exceeded',
    quotas: [{ quota: 'data', used: 2_200_000, limit: 2_097_152 }],
  });
  expect(memoryCheck(groups)).toMatchObject({
    ok: true,
    warning: true,
    detail: expect.stringMatching(
      /^105 % of the data quota of 2 MiB in use; writes that add data are refused/,
    ) as string,
  });
});
