import { utf8Encode } from '@flotilla/bytes/internal';
import {
  type Command,
  deleteRangeOperation,
  DIRECTORY_KEYSPACE,
  encodeCommand,
  putOperation,
  upkeepKeyspace,
} from '@flotilla/protocol/internal';
import { expect, test } from 'vitest';
import { KvGroups } from '../state-machine/kv-groups.js';

const put = (keyspace: number, key: string, bytes: number = 10_000): Command => ({
  keyspace,
  operation: putOperation(utf8Encode(key), new Uint8Array(bytes)),
});

/** A group far above its quota. `write` returns the code of a refusal. */
function fullGroup(): { write: (command: Command) => string | undefined; restart: () => Promise<void> } {
  const groups = new KvGroups();
  const machine = groups.stateMachine(1);
  const write = (command: Command): string | undefined => {
    const data = encodeCommand(command);
    const refusal = machine.refusal?.(data);
    if (refusal === undefined) machine.apply([{ index: 1, term: 1, data }]);
    return refusal?.code;
  };
  write(put(1, 'data', 1_000_000));
  groups.quota.limit([{ quota: 'data', limit: 1_000 }]);
  return { write, restart: () => machine.restore(machine.snapshot().read()) };
}

test.each([
  ['locks', 1, '{lock/a}/w/'],
  ['permits', 1, '{elect/a}+'],
  ['records of a group', upkeepKeyspace(1), 'request/'],
  ['records in the directory', DIRECTORY_KEYSPACE, 'request/'],
])('the reserve for %s is bounded, also across a restart, and a delete gives it back', async (_, keyspace, prefix) => {
  const { write, restart } = fullGroup();
  const codes = Array.from({ length: 30 }, (_unused, at) => write(put(keyspace, prefix + at)));
  expect(codes.indexOf('QuotaExceeded')).toBe(26);
  await restart();
  expect(write(put(keyspace, `${prefix}99`))).toBe('QuotaExceeded');
  write({ keyspace, operation: deleteRangeOperation({ key: utf8Encode(`${prefix}0`), end: undefined }) });
  expect(write(put(keyspace, `${prefix}99`))).toBeUndefined();
});

test('a lease without a lock is data', () => {
  expect(fullGroup().write({ keyspace: 1, operation: { kind: 'leaseGrant', lease: 1, ttlMs: 5_000 } })).toBe(
    'QuotaExceeded',
  );
});

test('writes that replace values wait for compaction, while locks go on', () => {
  const { write } = fullGroup();
  const replace = (): string | undefined => write(put(1, 'data', 1_000_000));
  expect(Array.from({ length: 5 }, replace).indexOf('Overloaded')).toBe(4);
  expect(write(put(1, '{lock/a}/w/1', 0))).toBeUndefined();
  write({ keyspace: 0, operation: { kind: 'compact', revision: 6 } });
  expect(replace()).toBeUndefined();
});
