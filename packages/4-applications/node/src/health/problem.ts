import { printable } from '../log/printable.js';
import { ADVICE } from './advice.js';

/**
 * How bad each kind of problem is. `unavailable`: requests fail. `degraded`: the cluster serves, but with less
 * redundancy than it should have. `warning`: nothing has failed yet. docs/reference/health.md has the same table.
 */
export const SEVERITIES = {
  no_cluster: 'unavailable',
  two_clusters: 'unavailable',
  no_quorum: 'unavailable',
  no_leader: 'unavailable',
  quota_exceeded: 'unavailable',
  release_blocks_groups: 'unavailable',
  connecting: 'degraded',
  node_unreachable: 'degraded',
  node_not_ready: 'degraded',
  storage: 'degraded',
  replica_stopped: 'degraded',
  replica_behind: 'degraded',
  replica_stuck: 'degraded',
  certificate_expired: 'degraded',
  voters_missing: 'degraded',
  too_few_replicas: 'degraded',
  tenant_damaged: 'degraded',
  tenant_migration_failed: 'degraded',
  release_refused: 'degraded',
  single_server: 'warning',
  endpoint: 'warning',
  node_replaced: 'warning',
  node_slow: 'warning',
  node_cordoned: 'warning',
  node_on_probation: 'warning',
  move_failed: 'warning',
  move_stalled: 'warning',
  no_space_for_replicas: 'warning',
  moves_paused: 'warning',
  removal_blocked: 'warning',
  quota_low: 'warning',
  disk_low: 'warning',
  certificate: 'warning',
  release: 'warning',
  labels: 'warning',
  failure_domain: 'warning',
  // A rolling restart waits for `healthy`, and is how both of these are mended.
  timers_overdue: 'warning',
  outbox_stuck: 'warning',
  outbox_parked: 'warning',
  outbox_failed: 'warning',
  effects_paused: 'warning',
  machines_differ: 'warning',
  index_building: 'warning',
  index_stuck: 'warning',
  tenant_slow: 'warning',
  // A rolling deploy waits for `healthy`, and is what ends it.
  database_waiting: 'warning',
  release_withdrawn: 'warning',
  releases_mixed: 'warning',
  database_retired: 'warning',
  group_too_large: 'warning',
  // A rolling deploy waits for `healthy`, and may be what mends the option.
  backup_failing: 'warning',
  backup_overdue: 'warning',
  backup_not_shared: 'warning',
  backup_damaged: 'warning',
  backup_not_pruned: 'warning',
  backup_dropped: 'warning',
} as const;

export type ProblemKind = keyof typeof SEVERITIES;

/** A finding about the health of a cluster. */
export interface Problem {
  readonly kind: ProblemKind;
  readonly severity: (typeof SEVERITIES)[ProblemKind];
  /** One printable line. */
  readonly message: string;
  /** What heals by itself, and what to do. */
  readonly advice: string;
  readonly nodes: readonly number[];
  readonly groups: readonly number[];
}

/** A problem, with the nodes and groups that it is about. Its advice is that of its kind, unless it has its own. */
export function problem(
  kind: ProblemKind,
  message: string,
  { nodes = [], groups = [], advice = ADVICE[kind] }: Partial<Pick<Problem, 'nodes' | 'groups' | 'advice'>> = {},
): Problem {
  return { kind, severity: SEVERITIES[kind], message: printable(message), advice, nodes, groups };
}

/** A time in few words, rounded up to seconds, or to the nearest minute, hour or day. */
export function timeText(ms: number): string {
  if (ms >= 3 * 86_400_000) return `${Math.round(ms / 86_400_000)} days`;
  if (ms >= 3 * 3_600_000) return `${Math.round(ms / 3_600_000)} h`;
  return ms < 120_000 ? `${Math.ceil(ms / 1_000)} s` : `${Math.round(ms / 60_000)} min`;
}

/** `group 1`, or `groups 1-3 5`. */
export function groupList(groups: readonly number[]): string {
  return `${groups.length === 1 ? 'group' : 'groups'} ${numberRanges(groups)}`;
}

/** Ascending whole numbers in few words: `0-8`, `1 3-5`. */
export function numberRanges(numbers: readonly number[]): string {
  const ranges: [number, number][] = [];
  for (const number of numbers) {
    const last = ranges.at(-1);
    if (last !== undefined && last[1] + 1 === number) last[1] = number;
    else ranges.push([number, number]);
  }
  return ranges
    .map(([first, last]) =>
      first === last ? `${first}` : first + 1 === last ? `${first} ${last}` : `${first}-${last}`,
    )
    .join(' ');
}
