import { DEFAULT_SUBJECT_LIMITS } from '@flotilla/protocol/internal';
import { expect, test } from 'vitest';
import { SubjectMeter } from './subject-meter.js';

test('the end of holds stays free when two leaders have changed places, and each is asked in vain first', () => {
  const limits = { ...DEFAULT_SUBJECT_LIMITS, writesPerSecond: 1 };
  const meter = new SubjectMeter({ now: () => 0 });
  const revoke = (lease: number) => meter.write(limits, 10, { kind: 'leaseRevoke', lease });
  const hold = (lease: number) =>
    meter.write(
      limits,
      10,
      { kind: 'txn', success: [{ kind: 'leaseGrant', lease }], failure: [] } as never,
      'holdBytes',
    );
  for (const lease of [1, 2]) hold(lease);
  for (const charge of [1, 2].map(revoke)) meter.refund(limits, charge);
  meter.refund(limits, revoke(3));
  expect([3, 4, 5, 1, 2].map((lease) => revoke(lease).writesPerSecond)).toEqual([0, 0, 1, 0, 0]);
});
