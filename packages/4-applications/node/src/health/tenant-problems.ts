import { sum } from '@flotilla/bytes/internal';
import type { NodeReport } from '@flotilla/client';
import { shown } from '@flotilla/errors/internal';
import {
  type MemberTenantsReport,
  type ReleaseTotals,
  releaseTotals,
  type RolloutTotals,
  rolloutTotals,
  type TenantsReport,
} from '@flotilla/kv/internal/endpoint';
import { DEFAULT_MACHINE } from '@flotilla/protocol/internal';
import { groupList, type Problem, problem, timeText } from './problem.js';
import { databasesIn, reportedIn } from './tenant-reports.js';

/** What the status shows of tenants. */
export interface TenantTotals extends Pick<TenantsReport, 'count' | 'bytes' | 'unmigrated' | 'setsTimers'> {
  /** How many could not be migrated. */
  readonly failed: number;
  readonly releases: readonly ReleaseTotals[];
  /** Only while a hold or a withdrawal is in force. */
  readonly rollout?: RolloutTotals;
}

/** The sums over the leaders that answer, and over all databases. Undefined in a cluster without any. */
export function tenantTotals(reports: readonly NodeReport[]): TenantTotals | undefined {
  const all = reportedIn(reports);
  return all.length === 0 ? undefined : totalsOf(all);
}

/** The same for each database, in the order of their names. */
export function databaseTotals(reports: readonly NodeReport[]): Readonly<Record<string, TenantTotals>> {
  const byName = [...Map.groupBy(databasesIn(reports), ({ database }) => database)];
  return Object.fromEntries(
    byName.toSorted(([one], [other]) => (one < other ? -1 : 1)).map(([name, all]) => [name, totalsOf(all)]),
  );
}

function totalsOf(all: readonly MemberTenantsReport[]): TenantTotals {
  // Several members may have tried the same tenant, and each names only its first ones.
  const named = new Set(all.flatMap(({ failed }) => failed.map(({ key }) => key)));
  const unnamed = all.reduce((total, { failed, failedCount }) => total + failedCount - failed.length, 0);
  const rollout = rolloutTotals(all);
  return {
    count: sum(all, (each) => each.count),
    bytes: sum(all, (each) => each.bytes),
    unmigrated: sum(all, (each) => each.unmigrated),
    failed: named.size + unnamed,
    releases: releaseTotals(all),
    ...(rollout && { rollout }),
    ...(all.some(({ setsTimers }) => setsTimers === true) && { setsTimers: true }),
  };
}

/**
 * For each member: its damaged files, the tenants whose migration has failed on it, and its
 * slow calls.
 */
export function tenantProblems(reports: readonly NodeReport[], nameOf: (node: number) => string): readonly Problem[] {
  return [...ofWholeCluster(reportedIn(reports)), ...ofDatabases(reports, nameOf), ...ofRetired(reports)];
}

/** The databases that have tenants, and that no member runs. */
function ofRetired(reports: readonly NodeReport[]): Problem[] {
  return Object.entries(databaseTotals(reports)).flatMap(([name, { count, releases }]) => {
    const message =
      `no member that answers runs the database ${shown(name)}, which has ${tenants(count)}. ` +
      'Deploy it again under that name, or remove its tenants with flotilla tenant remove';
    return count > 0 && releases.length === 0 ? [problem('database_retired', message, {})] : [];
  });
}

function ofWholeCluster(all: readonly MemberTenantsReport[]): Problem[] {
  const waiting = all.filter(({ waitsFor }) => waitsFor !== undefined);
  const large = all.flatMap(({ largeGroups = [] }) => largeGroups).toSorted((one, other) => one.group - other.group);
  const groups = large.map(({ group }) => group);
  const gibibytes = Math.round(Math.max(...large.map(({ bytes }) => bytes)) / 2 ** 30);
  const tooLarge = `the tenants in ${groupList(groups)} take up to ${gibibytes} GiB, more than is advised for one group. Moves and repairs take long`;
  return [
    ...waiting.slice(0, 1).map(({ waitsFor }) =>
      problem('database_waiting', `the commands of databases wait: ${waitsFor}`, {
        nodes: waiting.map(({ node }) => node),
      }),
    ),
    ...(groups.length === 0 ? [] : [problem('group_too_large', tooLarge, { groups })]),
  ];
}

function ofDatabases(reports: readonly NodeReport[], nameOf: (node: number) => string): Problem[] {
  return databasesIn(reports).flatMap(
    ({ node, database, damaged: [damaged], damagedCount, failed: [failed], failedCount, waitingForSpace, slow }) => {
      const [name, where] = [nameOf(node), { nodes: [node] }];
      const of = database === DEFAULT_MACHINE ? '' : ` of ${shown(database)}`;
      return [
        ...(damaged === undefined
          ? []
          : [problem('tenant_damaged', `${name} cannot mend ${tenants(damagedCount)}${of}: ${damaged.reason}`, where)]),
        ...(failed === undefined
          ? []
          : [
              problem(
                'tenant_migration_failed',
                `${name} cannot migrate ${tenants(failedCount)}${of}: ${failed.reason}`,
                where,
              ),
            ]),
        ...(waitingForSpace === undefined
          ? []
          : [
              problem(
                'tenant_lacks_space',
                `${name} cannot migrate ${tenants(waitingForSpace)}${of}, since a disk is too full`,
                where,
              ),
            ]),
        ...slow.map(({ key, name: call, forMs }) => {
          return problem(
            'tenant_slow',
            `${shown(call)} has been running for ${timeText(forMs)} on ${tenantText(key)}${of}, on ${name}`,
            where,
          );
        }),
      ];
    },
  );
}

function tenants(count: number): string {
  return `${count} ${count === 1 ? 'tenant' : 'tenants'}`;
}

/** The public status has no keys. */
function tenantText(key: string | null | undefined): string {
  if (key === undefined) return 'a tenant';
  return `the tenant ${key === null ? 'without a key' : shown(key)}`;
}
