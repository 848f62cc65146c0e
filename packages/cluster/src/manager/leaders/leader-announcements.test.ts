import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { LeaderAnnouncements, type LeaderAnnouncementsOptions } from './leader-announcements.js';

test('a leader repeats its announcement until it stops', async () => {
  const world = new VirtualWorld();
  const led = [{ group: 1, term: 6 }];
  const told: unknown[] = [];
  const announcements = new LeaderAnnouncements({
    runtime: world.createRuntime(),
    repeatMs: 1_000,
    groups: { led: () => led },
    peers: { connected: () => [2], call: async (_node: number, _kind: unknown, body: unknown) => told.push(body) },
  } as unknown as LeaderAnnouncementsOptions);
  announcements.start();
  await world.advance(2_500);
  announcements.stop();
  await world.advance(5_000);
  expect(told).toEqual([led, led]);
});
