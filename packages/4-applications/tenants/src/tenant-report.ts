// What operators see of a member's tenants.
import { peersOf, type ReadinessCheck } from '@flotilla/cluster/internal';
import { shown } from '@flotilla/errors/internal';
import type { MachinesReport, TenantsReport } from '@flotilla/kv/internal/endpoint';
import { DEFAULT_MACHINE, shownReleaseId } from '@flotilla/protocol/internal';
import type { ReleaseState } from './deploys/release-check.js';
import { PAGE_BYTES } from './format/page-sums.js';
import { databaseOf, publicKeyOf } from './format/tenant-record.js';
import type { MemberTenants } from './member-tenants.js';
import { setsTimers } from './admin/missing-timers.js';
import type { TenantReplica } from './replica/tenant-replica.js';
import type { ServedDatabase } from './served-database.js';
import { leads } from './tenant-member.js';

/** A call that runs for longer is reported (ms). */
const SLOW_MS = 10_000;
const REPORTED_MAX = 20;
/** A larger group takes long to move or to heal, and cannot be split. */
const ADVISED_GROUP_BYTES = 10 * 2 ** 30;
const STANDING_DETAILS = {
  stable: 'its migrations fit the cluster',
  held: 'its release is held to the groups of the canary, until flotilla release promote',
  withdrawn: 'its release is withdrawn. Start it with another release, or run flotilla release reinstate',
};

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
  const failed = served.flatMap(({ operations }) => operations.failedMigrations.current());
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
    ...(shownRelease && { release: releaseOf(shownRelease) }),
    ...(tenants.rollout.record.version > 0 && { rollout: rolloutOf(tenants, led) }),
    failedCount: failed.length,
    failed: reasons(failed),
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

function rolloutOf(
  { rollout, member }: MemberTenants,
  led: readonly TenantReplica[],
): NonNullable<TenantsReport['rollout']> {
  const [{ version, withdrawn, canary }, { node }] = [rollout.record, member];
  const canRun = (group: number, id: number): boolean =>
    rollout.mayRun(group, id) && (id === node.nodeId || peersOf(node)?.isAlive(id) === true);
  const blocked = led.filter(({ group }) => !node.groupStatus(group).members.some((id) => canRun(group, id)));
  return { version, withdrawn, canaryGroups: canary?.groups ?? [], blockedGroups: blocked.map(({ group }) => group) };
}

function releaseOf({ deploys, operations, member }: ServedDatabase): NonNullable<TenantsReport['release']> {
  const [{ state, own, mixed, sameBuildIds }, standing] = [deploys, member.rollout.standingOf()];
  return {
    state: state.kind === 'trying' ? 'checking' : state.kind,
    migrations: own.migrations.map(({ name, id }) => name || id),
    id: shownReleaseId(own.id),
    ...(own.name !== undefined && { name: own.name }),
    ...(state.kind === 'refused' && { reason: state.error.message }),
    ...(standing !== 'stable' && { standing }),
    ...operations.canaryCounts,
    ...(mixed && { mixed }),
    ...(sameBuildIds.length > 0 && { sameBuild: sameBuildIds.map(shownReleaseId) }),
  };
}

function largeGroupsAmong(replicas: readonly TenantReplica[]): NonNullable<TenantsReport['largeGroups']> {
  return replicas
    .map(({ group, directory }) => ({ group, bytes: directory.pages * PAGE_BYTES }))
    .filter(({ bytes }) => bytes > ADVISED_GROUP_BYTES)
    .slice(0, REPORTED_MAX);
}

export function readinessOf(tenants: MemberTenants | undefined): ReadinessCheck {
  const name = 'release';
  if (tenants === undefined) return { name, ok: false, detail: detailOf({ kind: 'checking' }) };
  const waiting = [...tenants.databases].find(([, { releaseState }]) => releaseState.kind !== 'accepted');
  const standing = tenants.rollout.standingOf();
  if (waiting === undefined) return { name, ok: standing === 'stable', detail: STANDING_DETAILS[standing] };
  const [database, { releaseState }] = waiting;
  return {
    name,
    ok: false,
    detail: (database === DEFAULT_MACHINE ? '' : `${shown(database)}: `) + detailOf(releaseState),
  };
}

function detailOf(state: ReleaseState): string {
  if (state.kind === 'refused') return state.error.message;
  const doing =
    state.kind === 'trying'
      ? 'trying its new migrations on copies of tenants'
      : 'comparing its migrations with those of the cluster';
  return state.kind === 'accepted' || state.obstacle === undefined ? doing : `${doing}: ${state.obstacle}`;
}
