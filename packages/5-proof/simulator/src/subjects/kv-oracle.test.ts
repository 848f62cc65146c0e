import { utf8Encode } from '@flotilla/bytes/internal';
import { KeyValuePair } from '@flotilla/client/internal';
import { FlotillaError } from '@flotilla/errors';
import { keyValue } from '@flotilla/linearizability';
import { putOperation } from '@flotilla/protocol/internal';
import { beforeEach, describe, expect, test } from 'vitest';
import type { Observation } from '../observation/observation.js';
import { ClientHistory } from '../workload/client-history.js';
import { checkLinearizable } from '../workload/linearizable.js';
import type { AppliedOperation } from './applied-commands.js';
import { KvOracle } from './kv-oracle.js';

let observed: Observation[];
let history: ClientHistory;
let oracle: KvOracle;

beforeEach(() => {
  observed = [];
  history = new ClientHistory();
  oracle = new KvOracle(history, { observe: (observation) => observed.push(observation) });
});

const write = (group: number, key: string, value: string) =>
  oracle.applied.store(group).execute(putOperation(utf8Encode(key), utf8Encode(value)));
const pair = (key: string, value: string, modRevision: number, more: Partial<KeyValuePair> = {}) =>
  new KeyValuePair({
    key: utf8Encode(key),
    value: utf8Encode(value),
    createRevision: modRevision,
    modRevision,
    version: 1,
    lease: 0,
    ...more,
  });

describe('a range', () => {
  beforeEach(() => {
    write(1, 'key 0', 'a');
    write(2, 'key 1', 'b');
    write(1, 'key 0', 'c');
  });

  test("must equal its groups' contents at the revisions that it reports", () => {
    const revisions = [
      { group: 1, revision: 2 },
      { group: 2, revision: 2 },
    ];
    oracle.checkRange('key ', [pair('key 0', 'a', 2), pair('key 1', 'b', 2)], revisions, 'stale');
    expect(() => oracle.checkRange('key ', [pair('key 0', 'a', 2)], revisions, 'stale')).toThrow('read-of-revision');
    expect(() => oracle.checkRange('key ', [pair('key 0', 'c', 3), pair('key 1', 'b', 2)], revisions, 'stale')).toThrow(
      'got key 0@3 key 1@2, expected key 0@2 key 1@2',
    );
  });

  test('must not have a revision that was not applied yet', () => {
    expect(() => oracle.checkRange('key ', [], [{ group: 1, revision: 4 }], 'stale')).toThrow('read-of-applied');
  });

  test('must include all earlier acknowledged writes, unless it is a stale read', () => {
    const latest = pair('key 0', 'c', 3, { createRevision: 2, version: 2 });
    oracle.checkRange('key ', [latest], [{ group: 1, revision: 3 }], oracle.floors());
    const floors = oracle.floors();
    const old = [{ group: 1, revision: 2 }];
    oracle.checkRange('key ', [pair('key 0', 'a', 2)], old, 'stale');
    expect(() => oracle.checkRange('key ', [pair('key 0', 'a', 2)], old, floors)).toThrow('stale-read');
  });
});

test('a pair that is read must equal one that was written', () => {
  write(1, 'key 0', 'a');
  oracle.checkPair(undefined);
  oracle.checkPair(pair('key 0', 'a', 2));
  expect(() => oracle.checkPair(pair('key 0', 'b', 2))).toThrow('read-of-written');
  expect(() => oracle.checkPair(pair('key 0', 'a', 2, { version: 2 }))).toThrow('read-of-written');
});

describe('an acknowledged write', () => {
  const applied = { group: 1, index: 5, term: 2, command: new Uint8Array(1), revision: 4 };

  test('must be in the log with the same revision, and is reported to the observer', () => {
    const operation = history.begin('a', 1, { type: 'put', key: 'key 0', value: '1' }, 'write');
    expect(() => oracle.checkWrite(operation, { group: 1, revision: 4 }, new Map())).toThrow('no replica applied it');
    oracle.applied.find = () => ({ ...applied, answer: { kind: 'put', prevKv: undefined }, at: 1 });
    oracle.checkWrite(operation, { group: 1, revision: 4 }, new Map());
    expect(observed).toEqual([{ kind: 'acknowledged', group: 1, index: 5, term: 2, command: applied.command }]);
    expect(() => oracle.checkWrite(operation, { group: 1, revision: 3 }, new Map())).toThrow(
      'was applied at revision 4 of group 1',
    );
    expect(() => oracle.checkWrite(operation, { group: 1, revision: 4 }, new Map([[1, 5]]))).toThrow('revision-order');
  });
});

const UNKNOWN = new FlotillaError('Timeout', {
  message: 'late',
  details: { operation: 'put', ms: 1 },
  outcome: 'unknown',
});
const DEFINITE = new FlotillaError('Timeout', {
  message: 'never sent',
  details: { operation: 'put', ms: 1 },
  outcome: 'definite',
});

/** The history for the checker, if the logs hold these operations. */
function resolved(...operations: readonly (readonly [number, Partial<AppliedOperation>])[]) {
  const found = new Map(operations);
  oracle.applied.find = (number) => found.get(number) as AppliedOperation | undefined;
  return history.toHistory(oracle.resolve);
}

const put = (value: string) => ({ type: 'put', key: 'k', value }) as const;

test('a write with an unknown outcome returns when a replica applied it, or is left out', () => {
  const applied = history.begin('a', 1, put('1'), 'write');
  const lost = history.begin('b', 2, put('2'), 'write');
  history.fail(applied, UNKNOWN);
  history.fail(lost, UNKNOWN);
  expect(resolved([1, { at: 9, answer: { kind: 'put', prevKv: undefined } }])).toEqual([
    { process: 'a', input: put('1'), callAt: 1, output: null, returnAt: 9 },
  ]);
  expect(history.counts).toMatchObject({ ok: 0, definite: 0, unknown: 2 });
});

test('the output of an unanswered compare-and-set or delete is taken from the log', () => {
  const input = { type: 'cas', key: 'k', from: null, to: '1' } as const;
  history.fail(history.begin('a', 1, input, 'write'), UNKNOWN);
  history.fail(history.begin('b', 2, { type: 'delete', key: 'k' }, 'write'), UNKNOWN);
  const txn = (succeeded: boolean, deleted: number) =>
    ({ kind: 'txn', succeeded, answers: [{ kind: 'deleteRange', deleted, prevKvs: [] }] }) as const;
  const settled = resolved([1, { at: 5, answer: txn(false, 0) }], [2, { at: 6, answer: txn(true, 1) }]);
  expect(settled).toMatchObject([{ output: false }, { output: true }]);
});

test('a definite failure that was applied is a violation', () => {
  history.fail(history.begin('a', 1, put('1'), 'write'), DEFINITE);
  expect(resolved()).toEqual([]);
  expect(() => resolved([1, { index: 7, group: 2 }])).toThrow(
    'definite-failure: operation 1 of a definitely failed, but was applied as command 7 of group 2',
  );
});

test('failed reads are left out, and an unmarked write with an unknown outcome stays indeterminate', () => {
  history.fail(history.begin('a', 1, { type: 'get', key: 'k' }, 'read'), UNKNOWN);
  history.fail(history.begin('b', 2, { type: 'delete', key: 'k' }, 'unmarked'), UNKNOWN);
  history.fail(history.begin('b', 3, { type: 'delete', key: 'k' }, 'unmarked'), DEFINITE);
  expect(resolved()).toEqual([{ process: 'b', input: { type: 'delete', key: 'k' }, callAt: 2, indeterminate: true }]);
});

test('consecutive operations at the same virtual time are not concurrent', () => {
  history.succeed(history.begin('a', 1, put('1'), 'write'), null);
  history.succeed(history.begin('b', 2, { type: 'get', key: 'k' }, 'read'), null);
  expect(checkLinearizable(keyValue(), resolved(), {}).violation?.message).toContain(
    'linearizability: not linearizable: k',
  );
});

test('each key is checked separately', () => {
  history.succeed(history.begin('a', 1, put('1'), 'write'), null);
  history.addRead('b', 'other', undefined, 0);
  const { verdict, undecided } = checkLinearizable(keyValue(), resolved(), {});
  expect(verdict.partitions).toHaveLength(2);
  expect(undecided).toEqual([]);
});
