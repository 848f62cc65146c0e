// What operators see of a member's tenants.
import type { MachinesReport, TenantsReport } from '@flotilla/kv/internal/endpoint';
import { leads, reportOfDeploys } from '@flotilla/machine/internal';
import { PAGE_BYTES } from './format/page-sums.js';
import { databaseOf, publicKeyOf } from './format/tenant-record.js';
import type { MemberTenants } from './member-tenants.js';
import { setsTimers } from './admin/missing-timers.js';
import type { TenantReplica } from './replica/tenant-replica.js';
import type { ServedDatabase } from './served-database.js';

/** A call that runs for longer is reported (ms). */
const SLOW_MS = 10_000;
const REPORTED_MAX = 20;
/** A larger group takes long to move or to heal. */
const ADVISED_GROUP_BYTES = 10 * 2 ** 30;

export function registerMetrics(tenants: MemberTenants): void {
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
    tenants.member.node.metrics.single(type, name, help, () => reportOf(tenants, namesOf(tenants))[field]);
}

/** Adds the databases to the report of a member's machines. */
export function reportWithTenants(tenants: MemberTenants, report: MachinesReport): MachinesReport {
  const names = namesOf(tenants);
  const databases = Object.fromEntries(names.map((name) => [name, reportOf(tenants, [name])]));
  const totals = (report.totals ?? []).map((each) => ({
    ...each,
    instances: databases[each.machine]?.count ?? each.instances,
  }));
  // The releases of a database are shown apart.
  const differences = report.differences.filter(
    ({ machine, variants }) => !names.includes(machine) || variants.some(({ version }) => version === 0),
  );
  return { ...report, totals, differences, tenants: reportOf(tenants, names), databases };
}

/** Those of its program, and those that only have tenants here. */
function namesOf({ databases, member }: MemberTenants): string[] {
  return [...new Set([...databases.keys(), ...member.replicas.all().flatMap(({ directory }) => directory.databases)])];
}

function reportOf(tenants: MemberTenants, names: readonly string[]): TenantsReport {
  const { member, mending, space, first } = tenants;
  const served = names.flatMap((name) => tenants.databases.get(name) ?? []);
  const led = member.replicas.all().filter(({ group }) => leads(member.node, group));
  const total = (of: (replica: TenantReplica, name: string) => number): number =>
    led.reduce((sum, replica) => names.reduce((inner, name) => inner + of(replica, name), sum), 0);
  const reasons = (failures: readonly { key: string; message: string }[]): TenantsReport['failed'] =>
    failures.slice(0, REPORTED_MAX).map(({ key, message }) => ({ key: publicKeyOf(key), reason: message }));
  const unmigratable = served.flatMap(({ operations }) => operations.failedMigrations.current());
  const failed = unmigratable.filter(({ lacksSpace }) => lacksSpace !== true);
  const damaged = mending.failures.filter(([key]) => names.includes(databaseOf(key)));
  const now = member.runtime.now();
  const slow = served.flatMap((each) => each.runningSince(now - SLOW_MS)).slice(0, REPORTED_MAX);
  const shownRelease = served.find(({ deploys }) => deploys.state.kind !== 'accepted') ?? served[0];
  const waitsFor = served.length > 0 ? first.obstacle : undefined;
  const [largeGroups, { tightGroup }] = [largeGroupsAmong(led), space];
  return {
    count: total(({ directory }, name) => directory.countBelow(name, Infinity)),
    bytes: total(({ directory }, name) => directory.pagesOf(name) * PAGE_BYTES),
    unmigrated: total((replica, name) => unmigratedIn(replica, tenants.databases.get(name))),
    ...reportOfDeploys(
      tenants.deploys,
      led.map(({ group }) => group),
      shownRelease?.member.database,
    ),
    failedCount: failed.length,
    failed: reasons(failed),
    ...(failed.length < unmigratable.length && { waitingForSpace: unmigratable.length - failed.length }),
    damagedCount: damaged.length,
    damaged: reasons(damaged.map(([key, { message }]) => ({ key, message }))),
    isDiskLow: space.isLow,
    ...(tightGroup && { tightGroup }),
    mended: mending.count,
    slow: slow.map(({ key, name, since }) => ({ key: publicKeyOf(key), name, forMs: Math.round(now - since) })),
    ...(served.some(({ deploys }) => setsTimers(deploys.own)) && { setsTimers: true }),
    ...(waitsFor !== undefined && { waitsFor }),
    ...(largeGroups.length > 0 && { largeGroups }),
  };
}

function unmigratedIn({ directory, group }: TenantReplica, database: ServedDatabase | undefined): number {
  if (database === undefined) return 0;
  const { deploys, member } = database;
  const [newest, { reverted }] = [deploys.newestFor(group), deploys];
  // Counting the migrations needs no look at each record, but misleads once one was taken back.
  return reverted.length === 0
    ? directory.countBelow(member.database, newest.migrations.length)
    : directory.countWhere(member.database, (schema) => !deploys.has({ schema }, newest));
}

function largeGroupsAmong(replicas: readonly TenantReplica[]): NonNullable<TenantsReport['largeGroups']> {
  return replicas
    .map(({ group, directory }) => ({ group, bytes: directory.pages * PAGE_BYTES }))
    .filter(({ bytes }) => bytes > ADVISED_GROUP_BYTES)
    .slice(0, REPORTED_MAX);
}
