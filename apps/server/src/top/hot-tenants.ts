import { sum } from '@flotilla/bytes/internal';
import type { GroupSummary } from '@flotilla/client';
import { printable } from '@flotilla/node/internal';
import { DEFAULT_MACHINE, qualifiedKey, type TopTenantReport } from '@flotilla/protocol/internal';
import { tenantName } from '@flotilla/tenants/internal';
import type { ConnectionOptions } from '../cli/command-options.js';
import { connectionWords } from '../cli/connection-words.js';
import { keyWords, shellWords } from '../output/shell-words.js';

/** A tenant below both does not hold its neighbours up, whatever its share is. */
const BUSY = [
  { of: 'time', field: 'runMsPerSecond', from: 200 },
  { of: 'calls', field: 'callsPerSecond', from: 200 },
] as const;

type Place = Pick<TopTenantReport, 'database' | 'key' | 'group'>;
type MeasuredTenant = Place & Readonly<Record<(typeof BUSY)[number]['field'], number | null>>;

/** A busy tenant that has most of the calls, or of the time in calls, of a group that can be split. */
export interface HotTenant extends Place {
  readonly of: (typeof BUSY)[number]['of'];
  /** Above a half, and up to 1. */
  readonly share: number;
}

/** At most one for each group. @param tenants All that were counted */
export function hotTenants(
  tenants: readonly MeasuredTenant[],
  groups: readonly Pick<GroupSummary, 'group' | 'vshardCount'>[],
): readonly HotTenant[] {
  const byGroup = Map.groupBy(tenants, ({ group }) => group);
  return groups.flatMap(({ group, vshardCount }) => (vshardCount > 1 ? hottestOf(byGroup.get(group) ?? []) : []));
}

function hottestOf(tenants: readonly MeasuredTenant[]): HotTenant[] {
  return BUSY.flatMap(({ of, field, from }) => {
    const total = sum(tenants.map((tenant) => tenant[field] ?? 0));
    return tenants.flatMap(({ database, key, group, [field]: own }) =>
      own !== null && own >= from && 2 * own > total ? [{ database, key, group, of, share: own / total }] : [],
    );
  }).slice(0, 1);
}

/** Two printable lines for each: the finding, and the command that isolates it in the same cluster. */
export function isolationAdvice(tenants: readonly HotTenant[], options: ConnectionOptions): readonly string[] {
  return tenants.flatMap(({ database, key, group, of, share }) => {
    const name = tenantName(qualifiedKey(database, key ?? ''));
    const finding = `${name} has ${Math.round(100 * share)}% of the ${of} of group ${group}`;
    // No argument of a program can have this character. A shell would cut the key there, and name another tenant.
    if (key?.includes('\0') === true) return [printable(finding)];
    const flags = [...(database === DEFAULT_MACHINE ? [] : ['--database', database]), ...connectionWords(options)];
    const command = shellWords(['flotilla', 'tenant', 'isolate', ...flags, ...keyWords(key === null ? [] : [key])]);
    return [`${printable(finding)}. To give it a group of its own:`, `  ${command}`];
  });
}
