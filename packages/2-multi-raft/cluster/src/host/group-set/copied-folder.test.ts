import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test, vi } from 'vitest';
import { NO_STARTS } from '../catalog/known-starts.js';
import { CopiedFolder } from './copied-folder.js';

test('a copy that a late peer finds wakes its quiet groups, since only heartbeats bring it up to date', async () => {
  const runtime = new VirtualWorld({ seed: 1 }).createRuntime();
  const folder = new CopiedFolder({ runtime, mark: undefined, starts: NO_STARTS, save: async () => {}, waiting() {} });
  const group = { isLeader: false, copied: undefined, unquiesceAndWakeLeader: vi.fn() };
  const set = { all: () => [group], defaults: { timing: { electionTicks: 10 }, tickMs: 50 } };
  await folder.watch({ set, observe() {} } as never, async () => {});
  vi.spyOn(folder.starts, 'isForgotten').mockReturnValue(true);
  folder.check(2, {} as never);
  expect(group.copied).toBeDefined();
  expect(group.unquiesceAndWakeLeader).toHaveBeenCalledOnce();
});
