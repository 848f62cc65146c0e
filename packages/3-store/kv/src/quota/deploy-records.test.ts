import { utf8Encode } from '@flotilla/bytes/internal';
import { DIRECTORY_KEYSPACE } from '@flotilla/protocol/internal';
import { expect, test } from 'vitest';
import { writesDeployRecord } from './deploy-records.js';

const txn = (keys: string[], more: object = {}) =>
  ({
    keyspace: DIRECTORY_KEYSPACE,
    operation: { kind: 'txn', success: keys.map((key) => ({ kind: 'put', key: utf8Encode(key) })), failure: [] },
    ...more,
  }) as never;

test('only the records of deploys and of the rollout pass a full quota', () => {
  expect([['deploys/a'], ['machine-deploys/a', 'rollout']].map((keys) => writesDeployRecord(txn(keys)))).toEqual([
    true,
    true,
  ]);
  const others = [
    txn(['calls/a']),
    txn(['rollout', 'a']),
    txn(['rollout'], { keyspace: 0 }),
    txn(['rollout'], { owner: 'a' }),
  ];
  expect(others.map(writesDeployRecord)).toEqual([false, false, false, false]);
});
