import type { MemberServices } from '@flotilla/cluster/internal';
import { delay } from '@flotilla/runtime';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test, vi } from 'vitest';
import type { EndpointContext } from '../endpoint/endpoint-context.js';
import { StorageQuota } from '../quota/storage-quota.js';
import type { ClaimAnswer, RoomClaim } from './erasure-requests.js';
import { RewritingRooms } from './rewriting-rooms.js';

/** Node 1, with a quota of 1,000 bytes. Its reads end only when the test ends them. Node 2 sends no heartbeats. */
function member() {
  const [quota, world] = [new StorageQuota(), new VirtualWorld()];
  const runtime = world.createRuntime();
  quota.limit([{ quota: 'data', limit: 1_000 }]);
  const reads: { ready(): void }[] = [];
  const node = {
    nodeId: 1,
    mayUse: () => true,
    routing: () => ({ groups: new Map([[1, { voters: [1, 2] }]]) }),
    submitRead: (_: number, read: { ready(): void }) => void reads.push(read),
  };
  let serve: (claim: RoomClaim) => Promise<ClaimAnswer>;
  const peers = { isAlive: () => false, isReachable: () => true, call: vi.fn() };
  const services = { peers, serveRequests: (_: unknown, handler: typeof serve) => void (serve = handler) };
  const context = { groups: { quota }, node, runtime };
  const rooms = new RewritingRooms(context as unknown as EndpointContext, services as unknown as MemberServices);
  const claim = (group = 1) => serve({ group, bytes: 100, hasWritten: true });
  return { quota, world, runtime, reads, peers, rooms, claim };
}

test('a follower catches up before it answers the first claim', async () => {
  const { quota, world, reads, claim } = member();
  const answer = claim();
  await world.advance(1_000);
  quota.stored(1, { heapBytes: 0, valueBytes: 950 });
  reads[0]!.ready();
  expect((await answer).fits).toBe(false);
});

test('a follower that is stuck delays only the first claim of all groups, and counts the room that it has granted', async () => {
  const { quota, world, claim } = member();
  quota.stored(1, { heapBytes: 0, valueBytes: 750 });
  await world.settle(claim(), { deadlineMs: 4_500 });
  expect([(await claim()).fits, (await claim(2)).fits]).toEqual([true, false]);
});

test('a leader asks a member that has paused, but only until that has failed to answer', async () => {
  const { world, runtime, peers, rooms } = member();
  const compact = vi.fn();
  const room = rooms.of(1, compact, new AbortController().signal);
  const step = () => world.settle(room.use(10, async () => undefined));
  peers.call.mockImplementation(() => delay(runtime, 2_000).then(() => ({ fits: true, isTight: true })));
  await step();
  expect(compact).toHaveBeenCalledOnce();
  peers.call.mockReset().mockRejectedValue(new Error('no answer'));
  expect([await step(), await step()]).toEqual([true, true]);
  expect(peers.call).toHaveBeenCalledOnce();
});
