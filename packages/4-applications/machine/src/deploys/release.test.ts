import { expect, test } from 'vitest';
import { baseOf, type DeployRecord, firstDeployOf, withDeploy } from './deploy-record.js';
import { type DeployedRelease, isNewer } from './release.js';

const INDEX = { id: 'a', otherIds: [], name: '', reverts: [], schemaChanges: [], tables: [] } as never;

/** Deploys releases with the same migrations. Each is an id, and the parameters of its one command. */
function lastTwoOf(releases: [id: number, parameters: number][]): DeployedRelease[] {
  let record: DeployRecord | undefined;
  return releases
    .map(([id, parameters]) => {
      const release = { id, schema: 1, migrations: [], functions: [{ name: 'add', parameters, words: [] }] };
      record = withDeploy(record, release, { member: 1, members: [1] });
      return { ...release, deploy: record.deploy, firstDeploy: firstDeployOf(record, release)!, reverted: [] };
    })
    .slice(-2);
}

test.for<[string, string, number]>([
  ['a deploy', '1:1 2:1', 2],
  ['a deploy that takes an argument away', '1:2 2:1', 2],
  ['going back from an edit', '1:1 2:1 1:1', 2],
  ['going back from a new argument', '1:1 2:2 1:1', 2],
  ['going back to an argument', '1:2 2:1 1:2', 1],
  ['the same deploy again', '1:1 2:1 1:1 2:1', 2],
  ['the next deploy after going back', '1:1 2:2 1:1 3:1', 3],
])('during %s (%s), release %i is newer', ([, deploys, newer]) => {
  const [one, other] = lastTwoOf(deploys.split(' ').map((each) => each.split(':').map(Number) as [number, number]));
  expect([isNewer(one!, other!), isNewer(other!, one!)]).toEqual([one!.id === newer, other!.id === newer]);
});

test('an upgrade of Flotilla makes no release newer, but the next change that only the new id shows does', () => {
  let record: DeployRecord | undefined;
  const start = (member: number, id: number, formerId?: number): DeployedRelease => {
    const release = { id, ...(formerId && { formerIds: [formerId] }), schema: 1, migrations: [], functions: [] };
    record = withDeploy(record, release, { member, members: [1, 2, 3] });
    return { ...release, deploy: record.deploy, firstDeploy: firstDeployOf(record, release)!, reverted: [] };
  };
  const [old] = [1, 2, 3].map((member) => start(member, 9));
  for (const upgraded of [start(1, 10, 9), start(2, 10, 9)]) {
    expect(upgraded).toMatchObject({ deploy: 1, firstDeploy: 1 });
    expect([isNewer(upgraded, old!), isNewer(old!, upgraded)]).toEqual([false, false]);
  }
  expect(isNewer(start(1, 11, 9), old!)).toBe(true);
});

test('a release with a further migration is newer, even while the team goes back to more arguments', () => {
  const [before, after] = lastTwoOf([
    [1, 2],
    [2, 1],
    [1, 2],
  ]);
  const more = { ...before!, migrations: [INDEX] };
  expect([isNewer(more, after!), isNewer(after!, more)]).toEqual([true, false]);
});

test.for<[string, string[], boolean]>([
  ['nothing', [], false],
  ['a property', ['phone'], true],
])('a new release that takes a migration back and adds %s is newer: %j, %s', ([, words, isAhead]) => {
  const [before, after] = lastTwoOf([
    [1, 1],
    [2, 1],
  ]);
  const [one, other] = [
    { ...before!, migrations: [INDEX] },
    { ...after!, functions: [{ name: 'add', parameters: 1, words }] },
  ];
  expect([isNewer(other, one), isNewer(one, other)]).toEqual([isAhead, !isAhead]);
});

test.for<[string, string, number[], number]>([
  ['a release that all members have', '111 222', [1, 2], 2],
  ['a release that only one member got', '111 2', [1, 2], 1],
  ['going back', '111 222 111', [1, 2], 1],
  ['a commit that reverts', '111 222 333', [1, 2, 1], 1],
  ['two such commits', '111 222 333 444 555', [1, 2, 1, 4, 1], 1],
  ['a change that no digest shows', '111 222', [1, 1], 2],
])('after %s (%s, with the digests %j), a new release builds on deploy %i', ([, deploys, digests, base]) => {
  const releaseOf = (id: number) => ({
    id,
    digest: digests[id - 1]!,
    files: [],
    schema: 1,
    migrations: [],
    functions: [],
  });
  let record: DeployRecord | undefined;
  for (const round of deploys.split(' '))
    for (const [at, id] of round.split('').entries())
      record = withDeploy(record, releaseOf(Number(id)), { member: at + 1, members: [1, 2, 3] });
  expect(baseOf(record!)).toBe(base);
});

test.for<[string, string, number[] | undefined]>([
  ['two whole deploys', '111 222 333', undefined],
  ['a member went back', '111 2 1', [2]],
  ['a release that one member had is skipped, as when that member was replaced', '111 2 -3', [2]],
  ['a skipped release is deployed again', '111 2 -3 --2', undefined],
])('after %s (%s), the releases that count as taken back are %j', ([, deploys, takenBack]) => {
  let record: DeployRecord | undefined;
  for (const round of deploys.split(' '))
    for (const [at, id] of round.split('').entries()) {
      const release = { id: Number(id), schema: 1, migrations: [], functions: [] };
      if (id !== '-') record = withDeploy(record, release, { member: at + 1, members: [1, 2, 3] });
    }
  expect(record!.takenBack).toEqual(takenBack);
});

test('once no member has its earlier id, a program that comes back is a deploy like any other', () => {
  const deploy = (record: DeployRecord | undefined, id: number, formerIds: number[] = []) =>
    withDeploy(record, { id, formerIds, schema: 1, migrations: [], functions: [] }, { member: 1, members: [1] });
  expect(deploy(deploy(deploy(undefined, 10), 20), 11, [10]).firstDeploys.at(-1)).toEqual([11, 3]);
});

test('members of Flotilla 0.9 and 0.10 that run one program are as new as a member of this release', () => {
  const deploy = (record: DeployRecord | undefined, member: number, id: number, formerIds: number[]) =>
    withDeploy(record, { id, formerIds, schema: 1, migrations: [], functions: [] }, { member, members: [1, 2, 3] });
  const record = deploy(deploy(deploy(undefined, 1, 9, []), 2, 10, [9]), 3, 11, [10, 9]);
  expect(record.firstDeploys.map(([, first]) => first)).toEqual([1, 1, 1]);
});

test('the record notes a member that has changed its code and kept its name', () => {
  let record: DeployRecord | undefined;
  const kept = ['v1', 'v1', 'v2'].map((name, id) => {
    record = withDeploy(record, { id, name, schema: 1, migrations: [], functions: [] }, { member: 1, members: [1] });
    return record.members[1]?.hasKeptName;
  });
  expect(kept).toEqual([undefined, true, undefined]);
});
