import { expect, test } from 'vitest';
import { releaseLines } from './release-lines.js';

const STABLE = { nodes: [1, 2], state: 'accepted', migrations: ['rooms'], id: 'aaa', name: 'v1' } as const;
const NEXT = { nodes: [3], state: 'accepted', migrations: ['rooms', 'floors'], id: 'bbb' } as const;
const NO_ROLLOUT = { canaryGroups: [], withdrawn: [], blockedGroups: [] };
const nameOf = (node: number): string => `n${node}`;

test('without a hold or a withdrawal, the lines are those of release 0.10', () => {
  expect(releaseLines({ releases: [STABLE, NEXT] }, nameOf)).toEqual([
    'n1, n2: 1 migration, the last is rooms; release v1 (aaa)',
    'n3: 2 migrations, with floors, which others lack; release bbb',
  ]);
});

test('during a canary, the lines have its groups, and the calls and failures of each release', () => {
  const releases = [
    { ...STABLE, calls: 3_000, failures: 1 },
    { ...NEXT, standing: 'held', calls: 8, failures: 2 },
  ] as const;
  expect(releaseLines({ releases, rollout: { ...NO_ROLLOUT, canaryGroups: [15, 16] } }, nameOf).slice(1)).toEqual([
    expect.stringMatching(/^n3.*bbb.*held/),
    expect.stringContaining('groups 15 16'),
    expect.stringMatching(/aaa.* 3000 .* 1 .*0\.0333 %/),
    expect.stringMatching(/bbb.* 8 .* 2 .*25 %/),
  ]);
});

test('a release without calls has no share of failures', () => {
  const releases = [{ ...STABLE, calls: 0, failures: 0 }];
  expect(releaseLines({ releases, rollout: { ...NO_ROLLOUT, canaryGroups: [4] } }, nameOf).join()).not.toContain('%');
});

test('a withdrawn release has a line only while a member has it, and its name is printable', () => {
  const releases = [{ ...NEXT, name: 'v\n2', standing: 'withdrawn' }] as const;
  expect(releaseLines({ releases, rollout: { ...NO_ROLLOUT, withdrawn: ['bbb', 'gone'] } }, nameOf)).toEqual([
    expect.stringMatching(/^n3.*bbb.*withdrawn$/),
  ]);
});
