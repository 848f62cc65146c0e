import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { StorageQuota } from '../quota/storage-quota.js';
import { QuotaClaims } from './quota-claims.js';

test('the space that one leader has claimed goes to no other, until it is given back or its time is over', async () => {
  const [quota, world] = [new StorageQuota(), new VirtualWorld()];
  quota.limit([{ quota: 'data', limit: 1_000 }]);
  quota.stored(1, { heapBytes: 0, valueBytes: 920 });
  const claims = new QuotaClaims(quota, world.createRuntime());
  const claim = (group: number, bytes: number) => claims.answer({ group, bytes, hasWritten: true });
  expect(claim(1, 90)).toMatchObject({ fits: false, hasRivals: false });
  expect(claim(1, 50)).toMatchObject({ fits: true, isTight: true });
  expect(claim(2, 50)).toMatchObject({ fits: false, hasRivals: true });
  claim(1, 0);
  expect(claim(2, 50).fits).toBe(true);
  await world.advance(60_000);
  expect(claim(1, 50).fits).toBe(true);
});

test('a follower keeps the space of what was written until it has applied that, or is a minute behind', async () => {
  const [quota, world] = [new StorageQuota(), new VirtualWorld()];
  quota.limit([{ quota: 'data', limit: 1_000 }]);
  quota.stored(1, { heapBytes: 0, valueBytes: 750 });
  const claims = new QuotaClaims(quota, world.createRuntime());
  const reads: (() => void)[] = [];
  const catchUp = (): Promise<void> => new Promise((resolve) => reads.push(resolve));
  const claim = (hasWritten = true) => {
    claims.answer({ group: 1, bytes: 0, hasWritten }, catchUp);
    return claims.answer({ group: 1, bytes: 100, hasWritten: false }, catchUp);
  };
  expect([claim(), claim(false), claim(false), claim()].map(({ fits }) => fits)).toEqual([true, true, true, true]);
  expect(claim()).toMatchObject({ fits: false, hasRivals: true });
  reads[0]!();
  await world.advance(1);
  expect([claim().fits, claim().fits]).toEqual([true, false]);
  await world.advance(60_000);
  expect([claim().fits, claim().fits, claim().fits]).toEqual([true, true, true]);
  for (const read of reads) read();
  await world.advance(1);
  expect([claim().fits, claim().fits]).toEqual([true, false]);
});

test('a follower keeps the space of a claim that a former leader has not ended', () => {
  const quota = new StorageQuota();
  quota.limit([{ quota: 'data', limit: 1_000 }]);
  const claims = new QuotaClaims(quota, new VirtualWorld().createRuntime());
  const { promise: never } = Promise.withResolvers<void>();
  const claim = () => claims.answer({ group: 1, bytes: 600, hasWritten: false }, () => never);
  expect([claim().fits, claim().fits]).toEqual([true, false]);
});

test('a follower that is stuck in some groups keeps the space of the others, each time for half as long', async () => {
  const [quota, world] = [new StorageQuota(), new VirtualWorld()];
  quota.limit([{ quota: 'data', limit: 1_000 }]);
  const claims = new QuotaClaims(quota, world.createRuntime());
  const { promise: never } = Promise.withResolvers<void>();
  const fits = (group: number) => claims.answer({ group, bytes: 600, hasWritten: false }, () => never).fits;
  claims.grantNothingUntilCaughtUp([1], () => never);
  await world.advance(60_000);
  for (const [at, patienceMs] of [30_000, 15_000, 7_500, 3_750, 2_000, 2_000].entries()) {
    const group = at + 2;
    expect([fits(group), fits(group)]).toEqual([true, false]);
    await world.advance(patienceMs - 1);
    expect(fits(group)).toBe(false);
    await world.advance(1);
    expect(fits(group)).toBe(true);
    claims.answer({ group, bytes: 0, hasWritten: true }, () => never);
  }
});
