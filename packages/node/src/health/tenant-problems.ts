import type { NodeReport } from '@flotilla/client';
import { shown } from '@flotilla/errors/internal';
import type { MachinesReport, TenantsReport } from '@flotilla/kv/internal/endpoint';
import { type Problem, problem, timeText } from './problem.js';

type Reported = TenantsReport & { readonly node: number };

/** What the status shows of tenants. */
export interface TenantTotals extends Pick<TenantsReport, 'count' | 'bytes' | 'unmigrated'> {
  /** How many could not be migrated. */
  readonly failed: number;
  /** The members, grouped by their migrations and the state of their check. Those of release 0.8 are left out. */
  readonly releases: readonly (Omit<NonNullable<TenantsReport['release']>, 'reason'> & {
    readonly nodes: readonly number[];
  })[];
}

/** The sums over the leaders that answer. Undefined in a cluster without tenants. */
export function tenantTotals(reports: readonly NodeReport[]): TenantTotals | undefined {
  const all = reportedIn(reports);
  const sum = (field: 'count' | 'bytes' | 'unmigrated'): number => all.reduce((total, each) => total + each[field], 0);
  if (all.length === 0) return undefined;
  // Several members may have tried the same tenant, and each names only its first ones.
  const named = new Set(all.flatMap(({ failed }) => failed.map(({ key }) => key)));
  const unnamed = all.reduce((total, { failed, failedCount }) => total + failedCount - failed.length, 0);
  const alike = Map.groupBy(all, ({ release }) => JSON.stringify([release?.state, release?.migrations]));
  const releases = [...alike.values()].flatMap((members) => {
    const { state, migrations = [] } = members[0]?.release ?? {};
    return state === undefined ? [] : [{ nodes: members.map(({ node }) => node), state, migrations }];
  });
  return {
    count: sum('count'),
    bytes: sum('bytes'),
    unmigrated: sum('unmigrated'),
    failed: named.size + unnamed,
    releases,
  };
}

/**
 * For each member: a refusal of its release, its damaged files, the tenants whose migration has failed on it, and its
 * slow calls.
 */
export function tenantProblems(reports: readonly NodeReport[], nameOf: (node: number) => string): readonly Problem[] {
  return reportedIn(reports).flatMap(
    ({ node, damaged: [damaged], damagedCount, failed: [failed], failedCount, slow, release }) => {
      const [name, where] = [nameOf(node), { nodes: [node] }];
      return [
        ...(release?.reason === undefined
          ? []
          : [problem('release_refused', `${name} is unready: ${release.reason}`, where)]),
        ...(damaged === undefined
          ? []
          : [problem('tenant_damaged', `${name} cannot mend ${tenants(damagedCount)}: ${damaged.reason}`, where)]),
        ...(failed === undefined
          ? []
          : [
              problem(
                'tenant_migration_failed',
                `${name} cannot migrate ${tenants(failedCount)}: ${failed.reason}`,
                where,
              ),
            ]),
        ...slow.map(({ key, name: call, forMs }) => {
          const tenant = key === null ? 'without a key' : shown(key);
          return problem(
            'tenant_slow',
            `${shown(call)} has been running for ${timeText(forMs)} on the tenant ${tenant}, on ${name}`,
            where,
          );
        }),
      ];
    },
  );
}

function reportedIn(reports: readonly NodeReport[]): Reported[] {
  return reports.flatMap((report) => {
    const { tenants: reported } = (report['machines'] as MachinesReport | undefined) ?? {};
    return reported === undefined ? [] : [{ ...reported, node: report.id }];
  });
}

function tenants(count: number): string {
  return `${count} ${count === 1 ? 'tenant' : 'tenants'}`;
}
