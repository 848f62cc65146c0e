import type { GroupStatus, RoleName } from '../../host/group/group-status.js';
import { LOOP_ERROR_KINDS, type LoopMetrics } from '../../host/raft-loop/loop-metrics.js';
import { LIFECYCLE_PHASES, oneHot } from '../events/lifecycle.js';
import type { NodeLifecycle } from '../node/node-lifecycle.js';
import { histogramSamples, type MetricSample, type MetricsRegistry } from './metrics-registry.js';
import { type PeerReport, peerReports } from './node-report.js';

/** A node has one loop and one log. The label remains for existing queries. */
const LOOP_LABELS = { worker: '0' };

const ROLES: readonly RoleName[] = ['follower', 'pre-candidate', 'candidate', 'leader', 'learner'];

/** Counters of the loop without further labels. */
const LOOP_COUNTERS = [
  ['iterations', 'flotilla_raft_loop_iterations_total', 'Iterations of the Raft loop.'],
  ['committedEntries', 'flotilla_raft_committed_entries_total', 'Entries that became committed here, all groups.'],
  ['appliedEntries', 'flotilla_raft_applied_entries_total', 'Entries given to state machines, all groups.'],
  ['framesReceived', 'flotilla_raft_frames_received_total', 'Batches of Raft messages received.'],
  ['framesSent', 'flotilla_raft_frames_sent_total', 'Batches of Raft messages sent.'],
  [
    'framesRefused',
    'flotilla_raft_frames_refused_total',
    'Batches of Raft messages dropped because no connection accepted them.',
  ],
  ['bytesReceived', 'flotilla_raft_received_bytes_total', 'Bytes of Raft messages received.'],
  ['bytesSent', 'flotilla_raft_sent_bytes_total', 'Bytes of Raft messages sent.'],
  ['messagesReceived', 'flotilla_raft_messages_received_total', 'Raft messages received, all groups.'],
  ['messagesSent', 'flotilla_raft_messages_sent_total', 'Raft messages sent, all groups.'],
  ['logAppends', 'flotilla_raft_log_appends_total', 'Batches given to the log.'],
  ['budgetExhausted', 'flotilla_raft_loop_budget_exhausted_total', 'Turns that ended with work left.'],
] as const;

const LOOP_GAUGES = [
  ['up', 'flotilla_raft_loop_up', 'Whether the loop runs.'],
  [
    'lastIterationDurationSeconds',
    'flotilla_raft_loop_last_iteration_duration_seconds',
    'How long the last turn took.',
  ],
] as const;

/** Gauges with one series for each local group. */
const GROUP_GAUGES: readonly (readonly [string, string, (status: GroupStatus) => number])[] = [
  ['flotilla_group_term', 'Term of the group.', ({ term }) => term],
  ['flotilla_group_commit_index', 'Highest index known to be committed.', ({ commitIndex }) => commitIndex],
  ['flotilla_group_applied_index', 'Highest index whose effects are visible.', ({ appliedIndex }) => appliedIndex],
  ['flotilla_group_is_leader', 'Whether this node leads the group.', ({ role }) => Number(role === 'leader')],
  ['flotilla_group_stopped', 'Whether the group stopped by itself.', ({ stopped }) => Number(stopped !== undefined)],
];

/** Registers all metrics of a node. Labels are bounded: groups held here, peers, and closed sets of words. */
export function registerClusterMetrics(registry: MetricsRegistry, node: NodeLifecycle): void {
  registerLoop(registry, node);
  registerGroups(registry, node);
  registerRebalancer(registry, node);
  registry.register('gauge', 'flotilla_node_lifecycle', 'The phase of the node: 1 for the present one.', () =>
    LIFECYCLE_PHASES.map((phase) => ({ labels: { phase }, value: oneHot(node.state, phase) })),
  );
  registry.single('gauge', 'flotilla_cluster_epoch', 'Acquisitions of group 0 leadership, as far as is known.', () =>
    node.epoch.current(),
  );
  registry.single(
    'gauge',
    'flotilla_last_backup_timestamp_seconds',
    'When the last backup of the cluster was completed, in seconds since 1970; 0 before the first.',
    () => (node.view.state.lastBackupMs ?? 0) / 1_000,
  );
  registry.register('gauge', 'flotilla_peer_connected', 'Whether there is a usable connection to the node.', () =>
    node.links
      .report()
      .map(({ node: peer, connected }) => ({ labels: { peer: String(peer) }, value: connected ? 1 : 0 })),
  );
  registry.register(
    'gauge',
    'flotilla_peer_lag_entries',
    'Committed entries that the node does not have yet, in that group led here in which it trails most.',
    () => peerLag(node),
  );
  const perLink = (read: (peer: PeerReport) => number | null | undefined, unit: number) => (): MetricSample[] =>
    peerReports(node).flatMap((peer) => {
      const value = read(peer);
      return typeof value === 'number' ? [{ labels: { peer: String(peer.id) }, value: value / unit }] : [];
    });
  registry.register(
    'gauge',
    'flotilla_peer_round_trip_seconds',
    'The measured round trip to the node.',
    perLink((peer) => peer.roundTripMs, 1_000),
  );
  registry.register(
    'gauge',
    'flotilla_peer_backlog_bytes',
    'Bytes that wait for the link to the node, or are on their way.',
    perLink((peer) => peer.backlogBytes, 1),
  );
  registry.register('counter', 'flotilla_events_total', 'Events by name.', () =>
    [...node.eventCounts].map(([event, value]) => ({ labels: { event }, value })),
  );
}

function registerLoop(registry: MetricsRegistry, node: NodeLifecycle): void {
  const samples =
    (read: (metrics: Readonly<LoopMetrics>) => MetricSample[]): (() => MetricSample[]) =>
    () => {
      const metrics = node.member?.data.metrics;
      return metrics === undefined ? [] : read(metrics);
    };
  const single = (field: (typeof LOOP_COUNTERS | typeof LOOP_GAUGES)[number][0]): (() => MetricSample[]) =>
    samples((metrics) => [{ labels: LOOP_LABELS, value: metrics[field] }]);
  for (const [field, name, help] of LOOP_COUNTERS) registry.register('counter', name, help, single(field));
  for (const [field, name, help] of LOOP_GAUGES) registry.register('gauge', name, help, single(field));
  registry.register(
    'histogram',
    'flotilla_log_write_duration_seconds',
    'How long the log took to make a batch durable.',
    samples(({ logWrites }) => histogramSamples(logWrites, LOOP_LABELS)),
  );
  registry.register('gauge', 'flotilla_log_bytes', 'Disk space of the log, spare files included.', () => {
    const stats = node.member?.data.logStats;
    return stats === undefined ? [] : [{ labels: LOOP_LABELS, value: stats.diskBytes }];
  });
  registry.register(
    'counter',
    'flotilla_raft_loop_errors_total',
    'What went wrong in turns, by kind.',
    samples(({ errors }) =>
      LOOP_ERROR_KINDS.map((kind) => ({ labels: { ...LOOP_LABELS, kind }, value: errors[kind] })),
    ),
  );
}

const REBALANCER = [
  ['gauge', 'up', 'flotilla_rebalancer_up', 'Whether the rebalancer runs. It acts on the leader of group 0 only.'],
  ['counter', 'sweeps', 'flotilla_rebalancer_sweeps_total', 'Looks at where replicas are and how busy the nodes are.'],
  ['counter', 'moves', 'flotilla_rebalancer_moves_total', 'Replicas that were sent to another node.'],
  ['counter', 'splits', 'flotilla_rebalancer_splits_total', 'Splits that the rebalancer began.'],
  ['counter', 'failures', 'flotilla_rebalancer_failures_total', 'Sweeps that failed.'],
  [
    'counter',
    'backPressureSweeps',
    'flotilla_rebalancer_back_pressure_sweeps_total',
    'Sweeps that found a node busy, and so could move less or nothing.',
  ],
  [
    'gauge',
    'lastSweepDurationSeconds',
    'flotilla_rebalancer_last_sweep_duration_seconds',
    'How long the last sweep took.',
  ],
] as const;

function registerRebalancer(registry: MetricsRegistry, node: NodeLifecycle): void {
  for (const [type, field, name, help] of REBALANCER) {
    registry.single(type, name, help, () => node.member?.control.rebalancer.metrics[field] ?? 0);
  }
  registry.register(
    'counter',
    'flotilla_rebalancer_errors_total',
    'Sweeps that failed, by their step: load, plan, move or split.',
    () =>
      Object.entries(node.member?.control.rebalancer.metrics.errors ?? {}).map(([kind, value]) => ({
        labels: { kind },
        value,
      })),
  );
}

/** One series for each other node, however many groups there are. */
function peerLag(node: NodeLifecycle): MetricSample[] {
  const lag = new Map(node.links.report().map((link) => [link.node, 0]));
  for (const { group, commitIndex, role } of node.member?.data.groups.statuses() ?? []) {
    if (role !== 'leader') continue;
    for (const [peer, { match }] of node.requireMember().data.groups.progress(group) ?? []) {
      const known = lag.get(peer);
      if (known !== undefined) lag.set(peer, Math.max(known, commitIndex - match));
    }
  }
  return [...lag].map(([peer, value]) => ({ labels: { peer: String(peer) }, value }));
}

function registerGroups(registry: MetricsRegistry, node: NodeLifecycle): void {
  const groups = (): readonly GroupStatus[] => node.member?.data.groups.statuses() ?? [];
  const groupsWithoutQuorum = (): number[] =>
    [...node.view.state.routing.groups.keys()].filter((group) => node.member?.hasQuorum(group) === false);
  const perGroup = (read: (status: GroupStatus) => number) => (): MetricSample[] =>
    groups().map((status) => ({ labels: { group: String(status.group) }, value: read(status) }));
  registry.register('gauge', 'flotilla_groups', 'Groups held here, by role.', () =>
    ROLES.map((role) => ({ labels: { role }, value: groups().filter((status) => status.role === role).length })),
  );
  for (const [name, help, read] of GROUP_GAUGES) registry.register('gauge', name, help, perGroup(read));
  registry.register(
    'gauge',
    'flotilla_group_has_leader',
    'Whether the leader and a majority of voters are reachable. A group not held here appears only without a majority.',
    // A group whose replicas are all down would otherwise have no series, and raise no alert.
    () =>
      [...new Set([...groups().map(({ group }) => group), ...groupsWithoutQuorum()])].map((group) => ({
        labels: { group: String(group) },
        value: node.member?.servingLeader(group) === undefined ? 0 : 1,
      })),
  );
}
