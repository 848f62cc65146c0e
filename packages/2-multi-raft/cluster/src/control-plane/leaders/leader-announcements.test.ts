import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import type { ControlContext } from '../control/control-context.js';
import { ReconcileLoop } from '../control/reconcile-loop.js';
import { announceLeaders } from './leader-announcements.js';

test('a leader repeats its announcement until it stops', async () => {
  const world = new VirtualWorld();
  const led = [{ group: 1, term: 6 }];
  const told: unknown[] = [];
  const announcements = announceLeaders({
    config: { electionTimeoutMs: 10 },
    groups: { led: () => led },
    peers: { connected: () => [2], call: async (_node: number, _kind: unknown, body: unknown) => told.push(body) },
  } as unknown as ControlContext);
  const stopping = new AbortController();
  new ReconcileLoop(world.createRuntime()).run([announcements], stopping.signal);
  await world.advance(2_500);
  stopping.abort();
  await world.advance(5_000);
  expect(told).toEqual([led, led]);
});
