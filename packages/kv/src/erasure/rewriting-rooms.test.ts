import type { MemberServices } from '@flotilla/cluster/internal';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import type { EndpointContext } from '../endpoint/endpoint-context.js';
import { StorageQuota } from '../quota/storage-quota.js';
import type { ClaimAnswer, RoomClaim } from './erasure-requests.js';
import { RewritingRooms } from './rewriting-rooms.js';

/** A follower with a quota of 1,000 bytes, whose reads end only when it is told to catch up. */
function follower() {
  const [quota, world] = [new StorageQuota(), new VirtualWorld()];
  quota.limit([{ quota: 'data', limit: 1_000 }]);
  const reads: { ready(): void }[] = [];
  const node = { submitRead: (_: number, read: { ready(): void }) => void reads.push(read) };
  let serve: (claim: RoomClaim) => Promise<ClaimAnswer>;
  const services = { serveRequests: (_: unknown, handler: typeof serve) => void (serve = handler) };
  const context = { groups: { quota }, node, runtime: world.createRuntime() };
  void new RewritingRooms(context as unknown as EndpointContext, services as unknown as MemberServices);
  const answers: boolean[] = [];
  const claim = async (waitMs: number): Promise<void> => {
    void serve({ group: 1, bytes: 100 }).then(({ fits }) => answers.push(fits));
    await world.advance(waitMs);
  };
  const catchUp = async (valueBytes: number): Promise<void> => {
    quota.stored(1, { heapBytes: 0, valueBytes });
    for (const read of reads.splice(0)) read.ready();
    await world.advance(1);
  };
  return { answers, claim, catchUp };
}

test('a follower answers a claim only when its quota counts all committed writes', async () => {
  const { answers, claim, catchUp } = follower();
  await claim(1_000);
  await catchUp(950);
  expect(answers).toEqual([false]);
});

test('a follower that is stuck delays one claim, and grants its room only once until it has caught up', async () => {
  const { answers, claim, catchUp } = follower();
  await catchUp(750);
  for (const waitMs of [4_001, 1, 1]) await claim(waitMs);
  expect(answers.splice(0)).toEqual([true, true, false]);
  await catchUp(750);
  await claim(1_000);
  expect(answers).toEqual([]);
  await catchUp(750);
  expect(answers).toEqual([true]);
});
