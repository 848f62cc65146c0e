import { expect, test } from 'vitest';
import type { DeployRecord } from '@flotilla/machine/internal';
import { withoutUnusedMigrations } from './deploy-rules.js';

test('a reverted migration stops counting once no tenant has it, and no member runs it', () => {
  const reverted = [1, 2].map((position) => ({ id: `at ${position}`, position }));
  const record = { release: 7, reverted, members: { 1: { release: 7 } } } as unknown as DeployRecord;
  const left = (most: number, of = record) => withoutUnusedMigrations(of, most)?.reverted.map(({ id }) => id);
  expect([left(1), left(2), left(3)]).toEqual([[], ['at 1'], undefined]);
  expect(left(1, { ...record, members: { ...record.members, 2: { release: 8, deploy: 2 } } })).toBeUndefined();
});
