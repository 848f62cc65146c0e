import type { NodeReport } from '@flotilla/client';
import { expect, test } from 'vitest';
import { answersOf } from '../../test/health-scene.js';
import { ADVICE } from './advice.js';
import { clusterHealth } from './cluster-health.js';
import { splitsUnderWay } from './splits-under-way.js';

const SPLIT = { group: 1, child: 2 };
const copy = (step: string, copiedBytes = 9) => ({ splitCopies: [{ ...SPLIT, step, copiedBytes, totalBytes: 9 }] });
const refusal = (code: string) => ({ splitRefusals: [{ group: 1, code, reason: 'x' }] });
const healthOf = (...fields: object[]) =>
  clusterHealth(answersOf({ changes: Object.fromEntries(fields.map((each, at) => [at + 1, () => each])) }));

test.each<[string, object[], object[]]>([
  ['no split without the fields of this release', [{}], []],
  [
    'the slowest copy',
    [copy('copying', 5), copy('copying', 2), copy('ready', 1)],
    [{ step: 'copying', copiedBytes: 2 }],
  ],
  ['a copy before the pending split', [{ ...copy('founding'), splits: [SPLIT] }], [{ step: 'founding' }]],
  ['the pending split once no copy is left', [{ splits: [SPLIT] }, {}], [{ ...SPLIT, step: 'begun' }]],
])('the progress of splits shows %s', (_, reports, expected) => {
  expect(splitsUnderWay(reports as NodeReport[])).toMatchObject(expected);
});

test('a copy for a split is a step of the cluster, and no problem', () => {
  expect(healthOf({ ...copy('copying', 2), replaceDeadAfterMs: 0 })).toMatchObject({
    problems: [],
    healing: [expect.stringContaining('2 B')],
  });
});

test('a split that did not begin is one warning, until another one begins', () => {
  expect(healthOf(refusal('NotReady'), refusal('NotReady'))).toMatchObject({
    state: 'healthy',
    problems: [{ kind: 'split_refused', groups: [1], advice: ADVICE.split_refused }],
  });
  expect(healthOf(refusal('NotReady'), { splits: [SPLIT] }).problems).toEqual([]);
});

test('a split that lacks disk space has advice of its own', () => {
  expect(healthOf(refusal('StorageFull')).problems).toMatchObject([
    { advice: expect.toSatisfy((advice) => advice !== ADVICE.split_refused) },
  ]);
});

test('the replicas of a group that cannot delete what has left it are one problem', () => {
  const failure = { splitLeftovers: [{ group: 1, code: 'Internal', reason: 'x' }] };
  expect(healthOf(failure, failure).problems).toMatchObject([{ kind: 'split_leftovers', groups: [1], nodes: [1, 2] }]);
});
