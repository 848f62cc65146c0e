import type { NodeAnswer } from '@flotilla/client';
import type { TenantsReport } from '@flotilla/kv/internal/endpoint';
import { expect, test } from 'vitest';
import { answersOf, THREE } from '../../test/health-scene.js';
import { clusterHealth } from './cluster-health.js';
import { reportsOf } from './known-nodes.js';
import { groupsLeftWithoutRelease } from './stop-check.js';
import { tenantTotals } from './tenant-problems.js';

type Member = Partial<NonNullable<TenantsReport['release']>> & { readonly blockedGroups?: number[] };
type Rollout = Partial<NonNullable<TenantsReport['rollout']>>;

const NO_TENANTS = { count: 0, bytes: 0, unmigrated: 0, failed: [], failedCount: 0, damaged: [], slow: [] };
const JUST_NOW = { forMs: 1_000, files: ['settings.js'], isOneBuild: false };
const LONG = { ...JUST_NOW, forMs: 30 * 60_000 };
const CANARY = { canaryGroups: [2] };
const HELD = { id: 'b', standing: 'held' } as const;
const WITHDRAWN = { id: 'b', standing: 'withdrawn' } as const;

/** Three members with two data groups. A member has the release `a` unless it is given another. */
function answersWith(members: readonly Member[], rollout?: Rollout): NodeAnswer[] {
  const changes = members.map(({ blockedGroups = [], ...release }, at) => {
    const tenants = {
      ...NO_TENANTS,
      release: { state: 'accepted', migrations: [], id: 'a', ...release },
      ...(rollout && { rollout: { version: 1, withdrawn: [], canaryGroups: [], blockedGroups, ...rollout } }),
    };
    return [at + 1, () => ({ machines: { overdue: [], differences: [], tenants, databases: { default: tenants } } })];
  });
  return answersOf({ groups: [THREE, THREE, THREE], changes: Object.fromEntries(changes) });
}

const all = (members: Member[], common: Member): Member[] => members.map((each) => ({ ...common, ...each }));

test.each<[string, Member[], Rollout | undefined, Record<string, number[]>]>([
  ['one release', [{}, {}, {}], undefined, {}],
  ['a deploy', all([{}, {}, { id: 'b' }], { mixed: JUST_NOW }), undefined, {}],
  ['a deploy with names', all([{}, {}, { id: 'b', name: 'v2' }], { mixed: JUST_NOW, name: 'v1' }), undefined, {}],
  ['a deploy that has stalled', all([{}, {}, { id: 'b' }], { mixed: LONG }), undefined, { releases_mixed: THREE }],
  [
    'one name with two ids',
    all([{}, {}, { id: 'b' }], { mixed: JUST_NOW, name: 'v1' }),
    undefined,
    { releases_mixed: THREE },
  ],
  ['one program under two versions of Flotilla', all([{}, {}, { id: 'b' }], { name: 'v1' }), undefined, {}],
  ['a long canary', all([{}, {}, HELD], { name: 'v1' }), CANARY, {}],
  ['mixed members beside a canary', all([{}, { id: 'c' }, HELD], { mixed: LONG }), CANARY, { releases_mixed: [1, 2] }],
  ['a withdrawn release', [{}, {}, WITHDRAWN], { withdrawn: ['b'] }, { release_withdrawn: [3] }],
  [
    'a release withdrawn by name',
    [{}, {}, { ...WITHDRAWN, name: 'v2' }],
    { withdrawn: ['v2'] },
    { release_withdrawn: [3] },
  ],
  ['a withdrawn release that is gone', [{}, {}, {}], { withdrawn: ['b'] }, {}],
  ['only held members', [{ ...HELD, blockedGroups: [1] }, HELD, HELD], CANARY, { release_blocks_groups: [1] }],
])('the problems of releases: %s', (_, members, rollout, expected) => {
  const { problems } = clusterHealth(answersWith(members, rollout));
  expect(problems.map(({ kind, nodes }) => [kind, nodes])).toEqual(Object.entries(expected));
});

test('one server alone sees releases that stay mixed, also during a canary', () => {
  const kinds = (rollout?: Rollout): string[] =>
    clusterHealth(answersWith([{ mixed: LONG }], rollout).slice(0, 1)).problems.map(({ kind }) => kind);
  expect([kinds(), kinds(CANARY)]).toEqual([['releases_mixed'], ['releases_mixed']]);
});

test('mixed releases are named with their members and files, as printable text', () => {
  const mixed = { ...JUST_NOW, files: ['conf\n\u001B[2J.json'] };
  const [found] = clusterHealth(answersWith(all([{}, {}, { id: 'b' }], { mixed, name: 'v\u202E1' }))).problems;
  expect(found?.message).toMatch(/\(a\).*n1, n2.*\(b\).*n3.*conf.*\.json/);
  expect(found?.message).not.toMatch(/[\p{Cc}\p{Bidi_Control}]/u);
});

test('the totals sum the calls and failures of each release over its members', () => {
  const members = [
    { calls: 10, failures: 1, mixed: LONG },
    { calls: 20, failures: 2 },
    { ...HELD, calls: 4, failures: 3 },
  ];
  const { releases, rollout } = tenantTotals(reportsOf(answersWith(members, CANARY))) ?? {};
  expect(releases).toEqual([
    { nodes: [1, 2], state: 'accepted', migrations: [], id: 'a', calls: 30, failures: 3 },
    { nodes: [3], state: 'accepted', migrations: [], ...HELD, calls: 4, failures: 3 },
  ]);
  expect(rollout).toEqual({ canaryGroups: [2], withdrawn: [], blockedGroups: [] });
});

test.each([undefined, {}])('without a hold or a withdrawal, the totals have the fields of release 0.10', (rollout) => {
  expect(tenantTotals(reportsOf(answersWith(all([{}, {}], { mixed: LONG }), rollout)))).toStrictEqual({
    count: 0,
    bytes: 0,
    unmigrated: 0,
    failed: 0,
    releases: [{ nodes: [1, 2], state: 'accepted', migrations: [], id: 'a' }],
  });
});

test.each<[string, Member[], Rollout | undefined, stopping: number[], groups: number[]]>([
  ['no rollout', [{}, {}, {}], undefined, [1], []],
  ['one of two stable members', [{}, {}, HELD], CANARY, [1], []],
  ['the last stable member beside held ones', [{}, HELD, HELD], CANARY, [1], [1]],
  ['the last stable member beside withdrawn ones', [{}, WITHDRAWN, WITHDRAWN], { withdrawn: ['b'] }, [1], [1, 2]],
  ['a stable member while the other is checked', [{}, { state: 'checking' }, HELD], CANARY, [1], [1]],
  ['a withdrawn member', [{}, WITHDRAWN, WITHDRAWN], { withdrawn: ['b'] }, [2], []],
  ['a member of a group that is blocked already', [HELD, HELD, HELD], CANARY, [1], []],
])('each group must keep a member that may run its tenants: %s', (_, members, rollout, stopping, groups) => {
  expect(groupsLeftWithoutRelease(answersWith(members, rollout), new Set(stopping))).toEqual(groups);
});
