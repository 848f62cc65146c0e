// What operators see of a member's tenants.
import type { ReadinessCheck } from '@flotilla/cluster';
import type { TenantsReport } from '@flotilla/kv/internal/endpoint';
import type { ReleaseState } from './deploys/release-check.js';
import { PAGE_BYTES } from './format/page-sums.js';
import { NO_KEY } from './format/tenant-record.js';
import { leads, type TenantMember } from './tenant-member.js';
import type { RequestParts } from './tenant-requests.js';

/** A call that runs for longer is reported (ms). */
const SLOW_MS = 10_000;
const REPORTED_MAX = 20;

export function registerMetrics(member: TenantMember, parts: RequestParts): void {
  const metrics = [
    ['gauge', 'flotilla_tenants', 'count', 'Tenants in the groups that this member leads.'],
    ['gauge', 'flotilla_tenants_bytes', 'bytes', 'The size of the tenants in the groups that this member leads.'],
    [
      'gauge',
      'flotilla_tenants_unmigrated',
      'unmigrated',
      'Tenants that lack a migration, in the groups that this member leads.',
    ],
    ['gauge', 'flotilla_tenants_failed', 'failedCount', 'Tenants for which a migration has failed on this member.'],
    [
      'gauge',
      'flotilla_tenants_damaged',
      'damagedCount',
      'Damaged files of tenants for which this member has found no good copy.',
    ],
    ['counter', 'flotilla_tenants_mended_total', 'mended', 'Damaged files of tenants that this member has replaced.'],
  ] as const;
  for (const [type, name, field, help] of metrics)
    member.node.metrics.single(type, name, help, () => reportOf(member, parts)[field]);
}

export function reportOf(
  { node, runtime, replicas }: TenantMember,
  { runs, mending, queues, onCopies, deploys }: RequestParts,
): TenantsReport {
  const led = replicas.all().flatMap(({ group, directory }) => (leads(node, group) ? [directory] : []));
  const total = (of: (directory: (typeof led)[number]) => number): number =>
    led.reduce((sum, each) => sum + of(each), 0);
  const shownKey = (key: string): string | null => (key === NO_KEY ? null : key);
  const reasons = (failures: readonly { key: string; message: string }[]): TenantsReport['failed'] =>
    failures.slice(0, REPORTED_MAX).map(({ key, message }) => ({ key: shownKey(key), reason: message }));
  const failed = runs.failedMigrations.current();
  const { newest, state } = deploys;
  const [damaged, now] = [mending.failures, runtime.now()];
  const slow = [queues, onCopies].flatMap((each) => each.runningSince(now - SLOW_MS)).slice(0, REPORTED_MAX);
  return {
    count: total((directory) => directory.countBelow(Infinity)),
    bytes: total(({ pages }) => pages * PAGE_BYTES),
    unmigrated: total((directory) =>
      // Counting the migrations needs no look at each record, but misleads once one was taken back.
      deploys.reverted.length === 0
        ? directory.countBelow(newest.migrations.length)
        : directory.countWhere((schema) => !deploys.has({ schema }, newest)),
    ),
    release: {
      state: state.kind === 'trying' ? 'checking' : state.kind,
      migrations: deploys.own.migrations.map(({ name, id }) => name || id),
      ...(state.kind === 'refused' && { reason: state.error.message }),
    },
    failedCount: failed.length,
    failed: reasons(failed),
    damagedCount: damaged.length,
    damaged: reasons(damaged.map(([key, { message }]) => ({ key, message }))),
    isDiskLow: runs.space.isLow,
    mended: mending.count,
    slow: slow.map(({ key, name, since }) => ({ key: shownKey(key), name, forMs: Math.round(now - since) })),
  };
}

export function readinessOf(state: ReleaseState): ReadinessCheck {
  const name = 'release';
  if (state.kind === 'accepted') return { name, ok: true, detail: 'its migrations fit the cluster' };
  if (state.kind === 'refused') return { name, ok: false, detail: state.error.message };
  const doing =
    state.kind === 'trying'
      ? 'trying its new migrations on copies of tenants'
      : 'comparing its migrations with those of the cluster';
  return { name, ok: false, detail: state.obstacle === undefined ? doing : `${doing}: ${state.obstacle}` };
}
