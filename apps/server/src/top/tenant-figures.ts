import {
  callerOf,
  callToolAt,
  type FlotillaClient,
  groupsOf,
  type GroupSummary,
  type NodeAnswer,
} from '@flotilla/client/internal';
import { type FlotillaError, toFlotillaError } from '@flotilla/errors/internal';
import { reportsOf, tenantTotals, withoutRemoved } from '@flotilla/node/internal/health';
import {
  TOP_TENANTS_INTERVAL_MS_MAX,
  TOP_TENANTS_MAX,
  type TopTenantReport,
  type TopTenantsQuestion,
} from '@flotilla/protocol/internal';
import { SHORT_WAIT_MS } from '../cli/connection.js';
import { type HotTenant, hotTenants } from './hot-tenants.js';

const SORT_FIELDS = { calls: 'callsPerSecond', time: 'runMsPerSecond', bytes: 'bytes' } as const;

/** A tenant in `flotilla tenant top`. */
export interface TenantFigure extends Pick<TopTenantReport, 'database' | 'key' | 'group' | 'bytes'> {
  readonly leader: number | null;
  /** At all members. Null if no member has counted a call, and its leader has not answered. */
  readonly callsPerSecond: number | null;
  readonly runMsPerSecond: number | null;
}

export interface TenantFigures {
  readonly tenants: readonly TenantFigure[];
  /** Also those beyond the limit. */
  readonly hotTenants: readonly HotTenant[];
  readonly missing: readonly { readonly server: string; readonly reason: string }[];
  /** The groups of which no replica has answered. */
  readonly missingGroups: readonly number[];
}

/** Asks all members at once. Needs no leader. @throws {FlotillaError} that of a member, if none answers */
export async function tenantFigures(
  admin: FlotillaClient['admin'],
  statuses: readonly NodeAnswer[],
  question: TopTenantsQuestion,
  timeoutMs: number,
): Promise<TenantFigures> {
  const reports = new Map<number, readonly TopTenantReport[]>();
  const failures = new Map<string, FlotillaError>();
  await Promise.all(
    withoutRemoved(statuses).map(async (status) => {
      try {
        if (!status.reachable) throw status.error;
        const options = { timeoutMs: question.intervalMs + timeoutMs };
        reports.set(
          status.report.id,
          await callToolAt(callerOf(admin), status.endpoint, 'topTenants', question, options),
        );
      } catch (error) {
        failures.set(status.endpoint, toFlotillaError(error));
      }
    }),
  );
  const [failure] = failures.values();
  if (reports.size === 0 && failure !== undefined) throw failure;
  const missing = [...failures].map(([server, { message }]) => ({ server, reason: message }));
  return { ...rankTenants(groupsOf(statuses), reports, question), missing };
}

/** The tenants that are called during an interval, for commands that can do without them. Never rejects. */
export async function calledTenants(
  admin: FlotillaClient['admin'],
  statuses: readonly NodeAnswer[],
  intervalMs: number,
): Promise<Pick<TenantFigures, 'tenants' | 'hotTenants'>> {
  const none = { tenants: [], hotTenants: [] };
  if (tenantTotals(reportsOf(statuses)) === undefined) return none;
  const question: TopTenantsQuestion = {
    sort: 'time',
    limit: TOP_TENANTS_MAX,
    intervalMs: Math.min(intervalMs, TOP_TENANTS_INTERVAL_MS_MAX),
    onlyCalled: true,
  };
  return await tenantFigures(admin, statuses, question, SHORT_WAIT_MS).catch(() => none);
}

/** Adds up the calls of all members, and takes sizes from the most current replica. @param reports By member */
export function rankTenants(
  groups: readonly GroupSummary[],
  reports: ReadonlyMap<number, readonly TopTenantReport[]>,
  { sort, limit, intervalMs }: TopTenantsQuestion,
): Omit<TenantFigures, 'missing'> {
  const sources = new Map(
    groups.map(({ group, leader, replicas }) => {
      const answered = replicas.filter(({ node }) => reports.has(node));
      return [group, { leader, node: answered.toSorted((a, b) => b.appliedIndex - a.appliedIndex)[0]?.node }];
    }),
  );
  const rows = [...reports].flatMap(([node, tenants]) =>
    tenants.map((tenant) => ({ ...tenant, isCurrent: sources.get(tenant.group)?.node === node })),
  );
  // A replica that is behind may list a tenant that has been removed.
  const counted = rows.filter(({ isCurrent, calls }) => isCurrent || calls > 0);
  const byTenant = Map.groupBy(counted, ({ database, key }) => JSON.stringify([database, key]));
  const tenants = [...byTenant.values()].map((own): TenantFigure => {
    const { database, key, group, bytes } = own.find(({ isCurrent }) => isCurrent) ?? (own[0] as TopTenantReport);
    const leader = sources.get(group)?.leader ?? null;
    const isKnown = leader === null || reports.has(leader) || own.some(({ calls }) => calls > 0);
    const rate = (field: 'calls' | 'runMs'): number | null =>
      isKnown ? Number(((1_000 * own.reduce((sum, row) => sum + row[field], 0)) / intervalMs).toFixed(1)) : null;
    return { database, key, group, leader, bytes, callsPerSecond: rate('calls'), runMsPerSecond: rate('runMs') };
  });
  const field = SORT_FIELDS[sort];
  return {
    tenants: tenants.sort((a, b) => (b[field] ?? 0) - (a[field] ?? 0) || b.bytes - a.bytes).slice(0, limit),
    hotTenants: hotTenants(tenants, groups),
    missingGroups: groups
      .filter(({ group, vshardCount }) => vshardCount > 0 && sources.get(group)?.node === undefined)
      .map(({ group }) => group),
  };
}
