import type { GroupSummary } from '@flotilla/client';
import type { TopTenantReport } from '@flotilla/protocol/internal';
import { expect, test } from 'vitest';
import { rankTenants } from './tenant-figures.js';

const replicas = (...applied: number[]) => applied.map((appliedIndex, at) => ({ node: at + 1, appliedIndex }));
const GROUPS = [
  { group: 1, leader: 2, vshardCount: 512, replicas: replicas(5, 9) },
  { group: 2, leader: 3, vshardCount: 512, replicas: [{ node: 3, appliedIndex: 9 }] },
] as unknown as GroupSummary[];

function tenant(key: string, bytes: number, calls = 0, runMs = 0, database = 'shop'): TopTenantReport {
  return { database, key, group: 1, bytes, calls, runMs };
}

const REPORTS = new Map([
  [1, [tenant('often', 1, 6, 1), tenant('removed', 900)]],
  [2, [tenant('often', 20, 4, 1), tenant('long', 10, 8, 400), tenant('often', 500, 0, 0, 'blog')]],
]);

test('calls add up, sizes are those of the most current replica, and a group without an answer is named', () => {
  const place = { group: 1, leader: 2 };
  expect(rankTenants(GROUPS, REPORTS, { sort: 'calls', limit: 5, intervalMs: 2_000 })).toEqual({
    tenants: [
      { database: 'shop', key: 'often', ...place, bytes: 20, callsPerSecond: 5, runMsPerSecond: 1 },
      { database: 'shop', key: 'long', ...place, bytes: 10, callsPerSecond: 4, runMsPerSecond: 200 },
      { database: 'blog', key: 'often', ...place, bytes: 500, callsPerSecond: 0, runMsPerSecond: 0 },
    ],
    hotTenants: [{ database: 'shop', key: 'long', group: 1, of: 'time', share: 200 / 201 }],
    missingGroups: [2],
  });
});

test.each([
  ['time', 10],
  ['bytes', 500],
] as const)('sorts by %s before it applies the limit', (sort, bytes) => {
  expect(rankTenants(GROUPS, REPORTS, { sort, limit: 1, intervalMs: 1_000 }).tenants).toMatchObject([{ bytes }]);
});

test('the calls of a tenant are unknown if only a follower answers', () => {
  const reports = new Map([[1, [tenant('large', 900)]]]);
  const { tenants } = rankTenants(GROUPS, reports, { sort: 'calls', limit: 1, intervalMs: 1_000 });
  expect(tenants).toMatchObject([{ bytes: 900, callsPerSecond: null }]);
});
