import { expect, test } from 'vitest';
import type { CopyReport, Difference } from './copy-report.js';
import { sourcesOfEarlierRelease, verdictAt } from './verdict.js';

const AT = 5;
const REST = { isDamaged: false, isLost: false, choices: [], upheld: [], folder: '', runtime: '' };

const passed = (deviation = 0): CopyReport => ({
  ...REST,
  version: 9,
  deviation,
  isRunning: true,
  difference: undefined,
});
const behind: CopyReport = { ...passed(), version: AT - 1 };
const stopped = (deviation: number, kind: Difference['kind'] = 'plain'): CopyReport => ({
  ...behind,
  isRunning: false,
  difference: { version: AT, deviation, kind },
});
const lost: CopyReport = { ...passed(), version: 0, isRunning: false, isLost: true };
const chosen = (copy: CopyReport, version = AT): CopyReport => ({ ...copy, choices: [version] });

test.for<[string, (CopyReport | undefined)[], [deviation: number, ...sources: number[]] | undefined]>([
  ['two that have passed overrule one', [passed(), passed(), stopped(7)], [0, 1, 2]],
  ['two that agree overrule the author', [passed(), stopped(7), stopped(7)], [7]],
  ['one that has gone on still counts', [passed(), passed(7), stopped(7)], [7, 2]],
  ['one does not overrule one', [passed(), stopped(7), undefined], undefined],
  ['unless it was found to count before', [{ ...passed(), upheld: [AT] }, stopped(7), undefined], [0, 1]],
  ['or has gone on after a verdict', [stopped(0, 'unsure'), passed(7), undefined], [7, 2]],
  ['a verdict on an earlier write says nothing', [passed(7), undefined, { ...behind, deviation: 7 }], undefined],
  ['one that is behind has no vote', [passed(), stopped(7), behind], undefined],
  ['the only copy that is left counts', [passed(), lost, lost], [0, 1]],
  ['also if it has stopped', [lost, stopped(7)], [7]],
  ['but not if its statement has failed', [lost, stopped(7, 'unsure')], undefined],
  ['or if a voter may have another', [passed(), lost, undefined], undefined],
  ['a lost file decides nothing between two others', [passed(), stopped(7), lost], undefined],
  ['three results have no majority', [passed(), stopped(7), stopped(8)], undefined],
  ['two of five are not enough', [passed(), passed(), stopped(7), undefined, undefined], undefined],
  [
    'two whose statement has failed neither win nor lose',
    [passed(), stopped(7, 'unsure'), stopped(7, 'unsure')],
    undefined,
  ],
  ["results of another SQLite yield to the author's", [passed(), stopped(7, 'runtime'), stopped(7, 'runtime')], [0, 1]],
  ['but not while a voter is silent', [passed(), undefined, stopped(7, 'runtime')], undefined],
  ["or one with the author's SQLite is behind", [passed(), behind, stopped(7, 'runtime')], undefined],
  ['one with another SQLite may be behind', [passed(), { ...behind, runtime: 'other' }, stopped(7, 'runtime')], [0, 1]],
  ['they never count by themselves', [stopped(7, 'runtime'), stopped(7, 'runtime'), stopped(7, 'runtime')], undefined],
  ["they count beside one of the author's SQLite", [passed(), stopped(7), stopped(7, 'runtime')], [7]],
  ['a chosen copy overrules a majority', [chosen(passed()), stopped(7), stopped(7)], [0, 1]],
  ['it counts only once it has gone on', [passed(), chosen(stopped(7)), stopped(7)], undefined],
  ['two chosen copies that differ decide nothing', [chosen(passed()), chosen(passed(7)), stopped(7)], undefined],
  ['the choice at another difference does not count', [chosen(passed(), 2), stopped(7), stopped(7)], [7]],
])('%s', ([, reports, expected]) => {
  const copies = new Map(reports.flatMap((copy, at) => (copy === undefined ? [] : [[at + 1, copy] as const])));
  const verdict = verdictAt(
    AT,
    copies,
    reports.map((_, at) => at + 1),
  );
  expect(verdict && [verdict.deviation, ...verdict.sources]).toEqual(expected);
});

test('a member without a vote is not part of a majority', () => {
  const copies = new Map([1, 4].map((id) => [id, passed()])).set(2, stopped(7));
  expect(verdictAt(AT, copies, [1, 2, 3])).toBeUndefined();
});

test('a single voter does not overrule two members without a vote', () => {
  const copies = new Map([2, 3].map((id) => [id, stopped(7)])).set(1, passed());
  expect(verdictAt(AT, copies, [1])).toBeUndefined();
});

test.for<[string, CopyReport[], number[]]>([
  ['any but the author, if one replica differs', [stopped(7)], [2]],
  ['none, if two agree', [stopped(7), stopped(7)], []],
  ['the author, if all others have another SQLite', [stopped(7, 'runtime'), stopped(7, 'runtime')], [1]],
])('the sources of release 0.7 are %s', ([, reports, sources]) => {
  const copies = new Map(reports.map((copy, at) => [3 - at, copy]));
  const earlier = [1, 2].filter((id) => !copies.has(id));
  expect(sourcesOfEarlierRelease({ ...reports[0]!.difference!, author: 1 }, copies, [1, 2, 3], earlier)).toEqual(
    sources,
  );
});
