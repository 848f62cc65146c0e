import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { SleepingLogs } from './sleeping-logs.js';

test('a long log is dropped once, when its group sleeps', async () => {
  const world = new VirtualWorld({ seed: 1 });
  const released: unknown[] = [];
  const logs = new SleepingLogs(world.createRuntime(), async ({ id }) => released.push(id));
  const groupOf = (id: string, bytes: number, state = 'running', storeBytes = 0) => ({
    id,
    state,
    log: { bytes },
    machine: { bytes: storeBytes },
    raw: { quiesced: false },
  });
  const groups = [
    groupOf('long', 1e6),
    groupOf('short', 1e3),
    groupOf('stopped', 1e6, 'stopped'),
    groupOf('short beside its store', 1e6, 'running', 1e8),
  ];
  for (const group of groups) logs.applied(group as never);
  await world.advance(10_000);
  expect(released).toEqual([]);
  for (const group of groups) group.raw.quiesced = true;
  await world.advance(10_000);
  expect(released).toEqual(['long']);
});
