// Sums up what the members report of their releases, for the status and for the HTTP API.
import { sum } from '@flotilla/bytes/internal';
import type { DeploysReport, TenantsReport } from './call-handler.js';

type ReportedRelease = NonNullable<DeploysReport['release']>;

/** A member's report of one database, or of all its databases. */
export type MemberTenantsReport = TenantsReport & { readonly node: number };

/** A member's report of the release of one typed machine or database. */
export type MemberDeploysReport = DeploysReport & { readonly node: number };

/** A release with the members that have it. `calls` and `failures` are the sums over these members. */
export interface ReleaseTotals extends Omit<ReportedRelease, 'reason' | 'mixed' | 'sameBuild'> {
  readonly nodes: readonly number[];
}

/** The hold and the withdrawals that are in force. `blockedGroups` has those of all members, in ascending order. */
export type RolloutTotals = Omit<NonNullable<DeploysReport['rollout']>, 'version'>;

/** Groups the members by their release, its standing and its check. */
export function releaseTotals(all: readonly MemberDeploysReport[]): ReleaseTotals[] {
  const reported = all.flatMap(({ node, release }) => (release === undefined ? [] : [{ ...release, node }]));
  const alike = Map.groupBy(reported, ({ state, migrations, id, standing }) =>
    JSON.stringify([state, migrations, id, standing]),
  );
  return Array.from(alike.values(), (members) => {
    const { state, migrations, id, name, standing } = members[0] as ReportedRelease;
    const total = (field: 'calls' | 'failures'): number => sum(members, (each) => each[field] ?? 0);
    return {
      nodes: [...new Set(members.map(({ node }) => node))],
      state,
      migrations,
      ...(id !== undefined && { id }),
      ...(name !== undefined && { name }),
      ...(standing !== undefined && { standing }),
      ...(members.some(({ calls }) => calls !== undefined) && { calls: total('calls'), failures: total('failures') }),
    };
  });
}

/** As the member with the latest record knows it. Undefined unless a hold or a withdrawal is in force. */
export function rolloutTotals(all: readonly DeploysReport[]): RolloutTotals | undefined {
  const rollouts = all.flatMap(({ rollout }) => rollout ?? []);
  const { canaryGroups = [], withdrawn = [] } = rollouts.toSorted((one, other) => other.version - one.version)[0] ?? {};
  if (canaryGroups.length === 0 && withdrawn.length === 0) return undefined;
  const blocked = new Set(rollouts.flatMap(({ blockedGroups }) => blockedGroups));
  return { canaryGroups, withdrawn, blockedGroups: [...blocked].toSorted((one, other) => one - other) };
}
