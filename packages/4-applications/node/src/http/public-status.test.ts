import type { ReadinessCheck } from '@flotilla/cluster';
import { expect, test } from 'vitest';
import type { OwnReport } from './host-status.js';
import { publicReadiness, publicStatus } from './public-status.js';

const SECRET = 'diagnosis-4711';
const named = [{ key: SECRET, reason: SECRET }];
const release = { state: 'refused', migrations: [], reason: SECRET };
const tenants = {
  count: 3,
  bytes: 1,
  unmigrated: 1,
  mended: 0,
  isDiskLow: false,
  release,
  failedCount: 1,
  failed: named,
  damagedCount: 1,
  damaged: named,
  slow: [{ key: SECRET, name: 'report', forMs: 11_000 }],
};
const group = { group: 1, role: 'follower', leader: 0, term: 1, voters: [1], learners: [], vshardCount: 1 };
const REPORT = {
  id: 1,
  name: '',
  addresses: [],
  clusterId: 'c',
  replicationFactor: 1,
  uptimeMs: 1,
  lifecycle: 'failed',
  lifecycleDetail: SECRET,
  storageProblem: `StorageFull: ${SECRET}`,
  groups: [{ ...group, stopped: SECRET, addedLater: SECRET }],
  peers: [{ id: 2, name: '', addresses: [], state: 'active', connected: false, error: SECRET }],
  stuckReplicas: [{ group: 1, node: 2, forMs: 1, error: SECRET, retryInMs: null }],
  stalledMoves: [{ group: 1, forMs: 1, reason: SECRET }],
  splitLeftovers: [{ group: 1, code: 'Internal', reason: SECRET }],
  splitRefusals: [{ group: 1, code: 'StorageFull', reason: SECRET }],
  backups: {
    keyId: SECRET,
    lastGoodMs: null,
    failure: SECRET,
    unreadable: SECRET,
    damage: SECRET,
    pruneFailure: SECRET,
  },
  machines: {
    indexes: [{ machine: 'a', index: 'i', vshardsLeft: 1, instances: 1, instancesLeft: 1, obstacle: SECRET }],
    overdue: [{ machine: 'a', timers: 1, lateMs: 1, reason: SECRET }],
    outbox: [{ machine: 'a', state: 'failed', items: 1, reason: SECRET }],
    tenants,
    databases: { crm: tenants },
    typedMachines: { a: { release } },
    differences: [],
  },
  addedLater: SECRET,
} as unknown as OwnReport;

test('the public status has no key, no text of an error, and no field that is not listed', () => {
  expect(JSON.stringify(publicStatus(REPORT))).not.toContain(SECRET);
});

test('the public status keeps counts, codes and the kinds of problems', () => {
  const { machines, storageProblem, health } = publicStatus(REPORT);
  expect(machines?.databases?.['crm']).toMatchObject({ count: 3, failedCount: 1, damagedCount: 1 });
  expect(storageProblem).toContain('StorageFull');
  expect(health.problems.map(({ kind }) => kind)).toEqual(
    expect.arrayContaining([
      'storage',
      'replica_stopped',
      'tenant_damaged',
      'tenant_migration_failed',
      'tenant_slow',
      'release_refused',
      'outbox_failed',
      'timers_overdue',
      'index_stuck',
      'backup_failing',
    ]),
  );
});

test('public readiness says what a server waits for, and quotes no error', () => {
  const waiting: ReadinessCheck = { name: 'lifecycle', ok: false, detail: 'bootstrapping 1 of 3 founders' };
  const failed = (['lifecycle', 'storage', 'release'] as const).map((name) => ({
    name,
    ok: false,
    detail: `failed ${SECRET}`,
  }));
  const { checks } = publicReadiness({ ready: false, checks: [waiting, ...failed] });
  expect(checks).toMatchObject([waiting, { ok: false }, { ok: false }, { ok: false }]);
  expect(JSON.stringify(checks)).not.toContain(SECRET);
});
