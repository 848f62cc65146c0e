import type { NodeReport } from '@flotilla/client';
import { shown } from '@flotilla/errors/internal';
import type { MachinesReport, TenantsReport } from '@flotilla/kv/internal/endpoint';
import { type Problem, problem, timeText } from './problem.js';

type Reported = TenantsReport & { readonly node: number };

/** The sums over the leaders that answer. Undefined in a cluster without tenants. */
export function tenantTotals(
  reports: readonly NodeReport[],
): Pick<TenantsReport, 'count' | 'bytes' | 'unmigrated'> | undefined {
  const all = reportedIn(reports);
  const sum = (field: 'count' | 'bytes' | 'unmigrated'): number => all.reduce((total, each) => total + each[field], 0);
  return all.length === 0 ? undefined : { count: sum('count'), bytes: sum('bytes'), unmigrated: sum('unmigrated') };
}

/** For each member: its damaged files, the tenants whose migration has failed on it, and its slow calls. */
export function tenantProblems(reports: readonly NodeReport[], nameOf: (node: number) => string): readonly Problem[] {
  return reportedIn(reports).flatMap(
    ({ node, damaged: [damaged], damagedCount, failed: [failed], failedCount, slow }) => {
      const [name, where] = [nameOf(node), { nodes: [node] }];
      return [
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
