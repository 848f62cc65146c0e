// Finds the reports of tenants in the statuses of members.
import type { NodeReport } from '@flotilla/client';
import type { MachinesReport, MemberTenantsReport } from '@flotilla/kv/internal/endpoint';

/** One report for each member with tenants, over all its databases. */
export function reportedIn(reports: readonly NodeReport[]): MemberTenantsReport[] {
  return reports.flatMap((report) => {
    const { tenants: reported } = (report['machines'] as MachinesReport | undefined) ?? {};
    return reported === undefined ? [] : [{ ...reported, node: report.id }];
  });
}

/** One report for each database of each member. */
export function databasesIn(reports: readonly NodeReport[]): (MemberTenantsReport & { readonly database: string })[] {
  return reports.flatMap((report) => {
    const machines = report['machines'] as MachinesReport | undefined;
    const byName = machines?.databases ?? {};
    return Object.entries(byName).map(([database, reported]) => ({ ...reported, database, node: report.id }));
  });
}
