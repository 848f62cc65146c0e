// Finds the reports of tenants and releases in the statuses of members.
import type { NodeReport } from '@flotilla/client';
import type { MachinesReport, MemberDeploysReport, MemberTenantsReport } from '@flotilla/kv/internal/endpoint';

export type MachineDeploysReport = MemberDeploysReport & { readonly machine: string; readonly isTyped: boolean };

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

/** One report for each database and typed machine of each member. */
export function deploysIn(reports: readonly NodeReport[]): MachineDeploysReport[] {
  return reports.flatMap((report) => {
    const { databases = {}, typedMachines = {} } = (report['machines'] as MachinesReport | undefined) ?? {};
    return Object.entries({ ...databases, ...typedMachines }).map(([machine, reported]) => ({
      ...reported,
      machine,
      isTyped: Object.hasOwn(typedMachines, machine),
      node: report.id,
    }));
  });
}
