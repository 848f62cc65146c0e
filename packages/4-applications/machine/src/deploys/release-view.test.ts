import { callOf, decodeValue } from '@flotilla/machine-format/internal';
import { expect, test } from 'vitest';
import { viewOf } from './release-view.js';
import { ANY_PARAMETERS, type DeployedRelease, OF_CALLER } from './release.js';

const MIGRATION = { id: 'a', otherIds: [], name: '', reverts: [], schemaChanges: [], tables: [] } as never;
const NO_CALLS = {
  unknownPartOf: (_: unknown, __: number, { declared = 0 }) => (declared > 0 ? undefined : { position: 0 }),
  argumentsOf: ({ args }: { args: unknown }) => decodeValue(args as Uint8Array) as unknown[],
};

/** A later release has a higher id. */
function release(
  id: number,
  files: Record<string, number> | undefined,
  more: Partial<DeployedRelease> = {},
): DeployedRelease {
  const listed = files && Object.entries(files).map(([path, digest]) => ({ path, digest }));
  const functions = [{ name: 'add', parameters: 1, words: [] }];
  return {
    id,
    deploy: id,
    firstDeploy: id,
    reverted: [],
    schema: 1,
    migrations: [],
    functions,
    files: listed,
    ...more,
  };
}

/** The first release is that of member 1, which looks. */
const viewAmong = ([own, ...others]: DeployedRelease[], barred: number[] = []) =>
  viewOf({
    own,
    others: others.map((each, at) => [at + 2, each]),
    mayRun: (member) => !barred.includes(member),
    known: NO_CALLS,
  });

test.for<[number[], string | undefined, string]>([
  [[1, 1, 2, 2], undefined, 'checked'],
  [[1, 2, 3], undefined, 'checked'],
  [[1, 1, 2], 'v1', 'unchecked'],
  [[1, 2, 3], 'v1', 'one build'],
  [[1, 2, 3, 4], undefined, 'one build'],
])('members whose settings have the versions %j, under the name %s: %s', ([versions, name, kind]) => {
  const { newest, firstDeploys } = viewAmong(
    versions.map((digest) => release(digest, { 'team.ts': 1, 'settings.ts': digest }, { name })),
  );
  expect(newest === undefined ? 'one build' : newest.olderCode === undefined ? 'unchecked' : 'checked').toBe(kind);
  expect(new Set(firstDeploys.values()).size > 1).toBe(kind === 'checked');
});

test('under one name, other words in a function are a deploy', () => {
  const functions = [{ name: 'add', parameters: 1, words: ['currency'] }];
  const [one, other] = [release(1, { a: 1 }, { name: 'v1' }), release(2, { a: 2 }, { name: 'v1', functions })];
  expect(viewAmong([one, other]).newest?.olderCode).toBeDefined();
});

test('a JSON file that a member has changed under the same name is a deploy, until that lasts too long', () => {
  const [one, other] = [1, 2].map((id) => release(id, { 'fields.json': id }, { name: '1.0.0', hasKeptName: id === 2 }));
  expect(viewAmong([one!, other!]).newest?.olderCode).toBeDefined();
  const { newest } = viewOf({ own: one, others: [[2, other!]], mayRun: () => true, known: NO_CALLS, staysMixed: true });
  expect(newest).toMatchObject({ members: [2], olderCode: undefined });
});

test('a package that one member may not read makes no other build', () => {
  const [one, other] = [release(1, { shop: 0 }), release(2, { shop: 7, '../node_modules/shop/index.js': 8 })];
  expect(viewAmong([one, other]).newest).toBeUndefined();
});

test('during a deploy, each member of the new build can take a group, whatever its settings', () => {
  const releases = [1, 1, 2, 2].map((code, at) => release(at + 1, { 'team.ts': code, 'settings.ts': at + 1 }));
  const { newest, firstDeploys } = viewAmong(releases);
  expect([newest?.members, [...firstDeploys.values()]]).toEqual([
    [3, 4],
    [1, 1, 3, 3],
  ]);
});

test.for<[string, DeployedRelease, DeployedRelease, boolean]>([
  ['the same files', release(1, { a: 1 }), release(2, { a: 1 }), false],
  ['another file', release(1, { a: 1 }), release(2, { a: 2 }), true],
  ['another name', release(1, { a: 1 }, { name: 'v1' }), release(2, { a: 1 }, { name: 'v2' }), true],
  [
    'the same name alone',
    release(1, undefined, { name: 'v1', code: 7 }),
    release(2, undefined, { name: 'v1', code: 7 }),
    true,
  ],
  ['the same digest from Flotilla 0.10', release(1, { a: 1 }, { code: 7 }), release(2, undefined, { code: 7 }), false],
  ['no digest from Flotilla 0.10', release(1, { a: 1 }, { code: 7 }), release(2, undefined), true],
])('the calls of a release with a further migration and %s are checked', ([, own, other, isChecked]) => {
  const { newest } = viewAmong([own, { ...other, schema: 2, migrations: [MIGRATION] }]);
  expect([newest?.given?.schema, newest?.olderCode !== undefined]).toEqual([2, isChecked]);
});

test.for<[number | undefined, number, unknown[], boolean]>([
  [undefined, 0, [], false],
  [1, 2, ['a'], true],
  [1, 2, ['a', undefined], true],
  [1, 2, ['a', 'b'], false],
  [ANY_PARAMETERS, ANY_PARAMETERS, ['a'], false],
])('with %s parameters in place of %s, older code runs its first call with %j: %s', ([older, newer, args, canRun]) => {
  const [own, other] = [older, newer].map((parameters, at) =>
    release(at + 1, undefined, { functions: parameters === undefined ? [] : [{ name: 'add', parameters, words: [] }] }),
  );
  expect(viewAmong([own!, other!]).newest?.olderCode?.obstacleTo(callOf('add', args)) === undefined).toBe(canRun);
});

test('a release that may not run the group gives it no migrations, and takes no leader', () => {
  const next = release(2, undefined, { schema: 2, migrations: [MIGRATION] });
  expect(viewAmong([release(1, undefined), next], [2])).toMatchObject({
    newest: undefined,
    barred: { given: undefined, members: [], isBarred: true },
  });
  expect(viewAmong([release(1, undefined), next, next], [2])).toMatchObject({
    newest: { members: [3] },
    barred: undefined,
  });
});

test.for<[string, Record<string, number>, boolean]>([
  ['another entry point', { 'shop.js': 1, [`worker.js${OF_CALLER}`]: 3 }, false],
  ['an edited entry point', { 'shop.js': 1, [`web.js${OF_CALLER}`]: 3 }, true],
  ['another entry point and an edited definition', { 'shop.js': 4, [`worker.js${OF_CALLER}`]: 3 }, true],
  ['a renamed file of its functions', { 'shop.js': 1, 'commands.ts': 3 }, true],
  ['a bundle of another name', { 'main-a1.js': 4 }, true],
])('the calls of a release with %s are checked or not', ([, files, isChecked]) => {
  const { newest } = viewAmong([release(1, { 'shop.js': 1, [`web.js${OF_CALLER}`]: 2 }), release(2, files)]);
  expect(newest?.olderCode !== undefined).toBe(isChecked);
});
