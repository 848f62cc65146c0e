import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { StorageQuota } from '../quota/storage-quota.js';
import { RoomClaims } from './room-claims.js';

test('the room that one leader has claimed goes to no other, until it is given back or its time is over', async () => {
  const [quota, world] = [new StorageQuota(), new VirtualWorld()];
  quota.limit([{ quota: 'data', limit: 1_000 }]);
  quota.stored(1, { heapBytes: 0, valueBytes: 920 });
  const claims = new RoomClaims(quota, world.createRuntime());
  expect(claims.answer({ group: 1, bytes: 90 })).toMatchObject({ fits: false, hasRivals: false });
  expect(claims.answer({ group: 1, bytes: 50 })).toMatchObject({ fits: true, isTight: true });
  expect(claims.answer({ group: 2, bytes: 50 })).toMatchObject({ fits: false, hasRivals: true });
  claims.answer({ group: 1, bytes: 0 });
  expect(claims.answer({ group: 2, bytes: 50 }).fits).toBe(true);
  await world.advance(60_000);
  expect(claims.answer({ group: 1, bytes: 50 }).fits).toBe(true);
});

test('a follower keeps the room of each ended claim until it has applied its writes, or its time is over', async () => {
  const [quota, world] = [new StorageQuota(), new VirtualWorld()];
  quota.limit([{ quota: 'data', limit: 1_000 }]);
  quota.stored(1, { heapBytes: 0, valueBytes: 750 });
  const claims = new RoomClaims(quota, world.createRuntime());
  const reads: (() => void)[] = [];
  const claim = () => claims.answer({ group: 1, bytes: 100 }, () => new Promise((resolve) => reads.push(resolve)));
  expect([claim().fits, claim().fits]).toEqual([true, true]);
  expect(claim()).toMatchObject({ fits: false, hasRivals: true });
  reads[0]!();
  await world.advance(1);
  expect([claim().fits, claim().fits]).toEqual([true, false]);
  await world.advance(60_000);
  expect(claim()).toMatchObject({ fits: true, hasRivals: false });
});
