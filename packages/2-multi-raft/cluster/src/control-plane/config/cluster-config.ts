import { checkNoneUnset, type GuardedOptions } from '@flotilla/errors/internal';
import { SERVING_LEVEL } from '@flotilla/wire/internal';
import { GROUP_LIMITS, type GroupLimits } from '../../host/group/group-options.js';
import {
  addresses,
  boolean,
  checkSettings,
  defaultsOf,
  integer,
  integers,
  labels,
  orderedLabels,
  type SettingsFor,
  text,
  withoutDefaults,
} from '../../host/options/config-setting.js';
import { refuseOption } from '../../host/options/option-checks.js';
import { DEFAULT_LOG_PERCENT } from '../../host/snapshot/snapshot-policy.js';
import { CLUSTER_LEVEL } from '../metadata/cluster-level.js';

/** Retries of a failed join. */
export interface JoinRetryConfig {
  /** Attempts before the join fails. */
  readonly maxAttempts: number;
  /** Wait before the last retry; every earlier one is half of the next (ms). */
  readonly maxBackoffMs: number;
}

/** A group takes a snapshot and compacts its log once it has reached `entries` or `bytes`, and `logPercent`. */
export interface CompactionConfig {
  /** Entries applied since the last snapshot. */
  readonly entries: number;
  /** Bytes of entries applied since the last snapshot. */
  readonly bytes: number;
  /**
   * The size of the log since the last snapshot, as a percentage of that snapshot's size (default 50; 0 if `entries` or
   * `bytes` is given). More writes less to the disk, and makes a restart longer.
   */
  readonly logPercent?: number;
}

/**
 * The configuration of a node. Everything but `listen` may be omitted. `CLUSTER_SETTINGS` has the defaults and ranges.
 */
export interface ClusterNodeConfig {
  /**
   * Id of this node. If omitted, group 0 assigns one when the node joins, and a founder is node 1. A restart keeps the
   * id that the node has.
   */
  readonly nodeId?: number;
  /** A human-readable name. */
  readonly nodeName?: string;
  /**
   * URLs to listen on; port 0 takes a free one. A node may listen nowhere: it is then reachable over connections that
   * it opened.
   */
  readonly listen: readonly string[];
  /** URLs that others dial (default: those it listens on). */
  readonly advertise?: readonly string[];
  /**
   * URLs of nodes that may found the cluster or know it, including this one if it may found. All of them need the same
   * list: the smallest founds the cluster, as soon as all say that there is none. A name stands for all its
   * addresses.
   */
  readonly seeds?: readonly string[];
  /**
   * How many servers the seeds must lead to before a cluster is founded (default: all of a list). A single seed
   * needs it, since one name for all servers may at first show only this one. It does not delay a join.
   */
  readonly founders?: number;
  /**
   * Data groups of a cluster that this node founds (default 8). Groups are numbered from 1; group 0 is the metadata
   * group. With databases, the default is 16. Splits add more later.
   */
  readonly numGroups?: number;
  /** Voters of each data group of a cluster that this node founds (default 3). */
  readonly replicationFactor?: number;
  /** Whether this node may vote (default true); false: learner of group 0 and of `learnerGroups`, never promoted. */
  readonly voter?: boolean;
  /** Data groups that a node with `voter: false` follows (default none). */
  readonly learnerGroups?: readonly number[];
  /**
   * Found a cluster without waiting for the other seeds, or for the smallest one (default false). The node's own
   * address must be among the seeds. If a seed belongs to a cluster, the node joins that one.
   */
  readonly forceBootstrap?: boolean;
  /**
   * The location of this node, such as `zone=a` (default none). Replicas of a group spread over the failure domains
   * that the labels name, widest first: region, zone, rack, host, and names of your own.
   */
  readonly label?: readonly string[];
  /**
   * Where the leaders of data groups should be, as labels, the most preferred first (default none: they spread over all
   * nodes). A group is led by a live voter with the earliest label that any of them has. Replicas do not move for it.
   * Give all nodes the same list: the one on group 0's leader applies.
   */
  readonly leaderPreference?: readonly string[];
  /**
   * The replicas of a node are replaced after no member has heard from it for this long (default 600,000 ms); 0: never.
   * The value on group 0's leader applies.
   */
  readonly replaceDeadAfterMs?: number;
  /** Time between two sweeps of the rebalancer (default 30,000 ms); 0: replicas move only if `rebalance` is called. */
  readonly rebalanceIntervalMs?: number;
  /** The most groups that the rebalancer moves at a time (default 4). */
  readonly rebalanceMovesMax?: number;
  /** A node is busy if it uses more than this percentage of its processor (default 80); 100: never. */
  readonly rebalanceBusyPercent?: number;
  /** The most groups that the rebalancer moves at a time while a node is busy (default 1); 0: it skips the sweep. */
  readonly rebalanceBusyMovesMax?: number;
  /** Leaders and replicas move by load if a node's requests exceed the mean by this percentage (default 20). */
  readonly rebalanceImbalancePercent?: number;
  /** A node counts as hot only above this many requests per second (default 100). */
  readonly rebalanceRequestsPerSecond?: number;
  /** The rebalancer splits a group that is larger than this (default: 256 MiB in memory, 2 GiB on disk); 0: never. */
  readonly splitBytes?: number;
  /**
   * The rebalancer splits a group with more requests than this, if that relieves its leader (default 2,000); 0: never.
   */
  readonly splitRequestsPerSecond?: number;
  /**
   * The highest cluster level that this node takes part in (default: the newest of its release). Level 11 holds the
   * whole cluster back, so that its nodes can still return to release 0.11. A cluster above it refuses the node.
   */
  readonly maxClusterLevel?: number;
  /**
   * The cluster exists already: this node joins it and never founds one, even if all disks are missing (default false).
   */
  readonly existingCluster?: boolean;
  readonly joinRetry?: Partial<JoinRetryConfig>;
  /** Length of a tick of the loop (default 50 ms). */
  readonly tickMs?: number;
  /** Time between two heartbeats of a leader (default 50 ms). */
  readonly heartbeatMs?: number;
  /** Time without a leader after which a follower campaigns: T, randomised over [T, 2T) (default 500 ms). */
  readonly electionTimeoutMs?: number;
  /** Use pre-vote: a follower campaigns only if it could win (default true). */
  readonly preVote?: boolean;
  /** A leader steps down when it does not hear from a quorum (default true). */
  readonly checkQuorum?: boolean;
  /**
   * Serve linearizable reads under the leader's lease (default false). This is safe if clock rates differ by at most 10
   * %, and clocks keep running while a process or machine is paused. Needs checkQuorum. Idle groups then keep sending
   * heartbeats.
   */
  readonly leaseReads?: boolean;
  /** Size of the pieces in which snapshots are sent (default 4 MiB). */
  readonly snapshotChunkBytes?: number;
  /** Partial snapshots that were not touched for this long are removed (default 300,000 ms). */
  readonly orphanPartialMaxAgeMs?: number;
  readonly compaction?: Partial<CompactionConfig>;
  /** Limits of each group. */
  readonly limits?: Partial<GroupLimits>;
}

/** The maximum number of groups in a cluster. */
export const GROUPS_MAX = 1024;

/**
 * Default, range and help of every setting in `ClusterNodeConfig`. The flags, variables and help of `flotilla serve`
 * are derived from this table.
 */
export const CLUSTER_SETTINGS: SettingsFor<ClusterNodeConfig> = {
  nodeId: integer('id of this node; given by the cluster when absent', { min: 1 }),
  nodeName: text('name of this node, for people', 128),
  listen: addresses('addresses for peers and clients (ws:, wss:, quic:)'),
  advertise: addresses('addresses that others dial (default: those it listens on)'),
  seeds: addresses(
    'addresses of the first nodes, the same list on all of them: the smallest founds the cluster once all are up',
    [],
  ),
  founders: integer(
    'servers that must be running before a cluster is founded; a single seed needs it, as an address or as one name for all servers',
    { min: 1, max: 64 },
  ),
  numGroups: integer('data groups at bootstrap; splits add more', { min: 1, max: GROUPS_MAX, default: 8 }),
  replicationFactor: integer('voters of each data group', { min: 1, max: 9, default: 3 }),
  voter: boolean('false: never votes, holds copies of `learnerGroups` only', true),
  learnerGroups: integers('data groups that a node with voter=false copies', { min: 1, max: GROUPS_MAX }),
  forceBootstrap: boolean(
    'found the cluster without waiting for the other seeds, unless one of them belongs to a cluster',
    false,
  ),
  existingCluster: boolean(
    'the cluster exists already: join it, and never found one, even if all disks are missing',
    false,
  ),
  label: labels('where this node stands, such as zone=a,rack=1: copies of a group spread over zones, then racks'),
  leaderPreference: orderedLabels(
    'labels of the nodes that should lead, best first, such as zone=a,zone=b; the same list on all nodes',
  ),
  replaceDeadAfterMs: integer('a node that is away for this long loses its copies to others; 0: never', {
    min: 0,
    default: 600_000,
  }),
  rebalanceIntervalMs: integer('between looks at how data and load are spread; 0: only leaders move by themselves', {
    min: 0,
    default: 30_000,
  }),
  rebalanceMovesMax: integer('groups that move at a time', { min: 1, max: GROUPS_MAX, default: 4 }),
  rebalanceBusyPercent: integer('a node that uses more of its processor is busy; 100: never', {
    min: 1,
    max: 100,
    default: 80,
  }),
  rebalanceBusyMovesMax: integer('groups that move at a time while a node is busy; 0: the sweep is skipped', {
    min: 0,
    max: GROUPS_MAX,
    default: 1,
  }),
  rebalanceImbalancePercent: integer('move load off a node whose requests exceed the mean by this much', {
    min: 1,
    max: 10_000,
    default: 20,
  }),
  rebalanceRequestsPerSecond: integer('move load only off a node with more requests than this', {
    min: 0,
    default: 100,
  }),
  splitBytes: integer('split a group that is larger than this (default: 256 MiB in memory, 2 GiB on disk); 0: never', {
    min: 0,
  }),
  splitRequestsPerSecond: integer('split a group with more requests than this, if that relieves its leader; 0: never', {
    min: 0,
    default: 2_000,
  }),
  maxClusterLevel: integer('hold the cluster at this level, so that its nodes can return to an earlier release', {
    min: SERVING_LEVEL,
    max: CLUSTER_LEVEL,
    default: CLUSTER_LEVEL,
  }),
  joinRetry: {
    maxAttempts: integer('attempts to join before giving up', { min: 1, max: 32, default: 8 }),
    maxBackoffMs: integer('longest wait between attempts', { min: 1, max: 3_600_000, default: 32_000 }),
  },
  tickMs: integer('unit of Raft time', { min: 1, max: 10_000, default: 50 }),
  heartbeatMs: integer('between heartbeats of a leader', { min: 1, max: 60_000, default: 50 }),
  electionTimeoutMs: integer('election timeout T, randomised over [T, 2T)', { min: 1, max: 600_000, default: 500 }),
  preVote: boolean('ask before disturbing a leader', true),
  checkQuorum: boolean('a leader without quorum steps down', true),
  leaseReads: boolean(
    'reads under the leader’s lease: faster, but only as correct as the clocks (docs/internals/host.md)',
    false,
  ),
  snapshotChunkBytes: integer('piece of a snapshot on the wire', {
    min: 1024,
    max: 64 * 1024 * 1024,
    default: 4 * 1024 * 1024,
  }),
  orphanPartialMaxAgeMs: integer('age at which a partial snapshot is swept', { min: 0, default: 300_000 }),
  compaction: {
    entries: integer('entries of a group before a snapshot is taken', { min: 1, default: 10_000 }),
    bytes: integer('bytes of a group before a snapshot is taken', { min: 1, default: 64 * 1024 * 1024 }),
    logPercent: integer(
      'a snapshot also waits until the log has this percentage of the last snapshot’s size (default: 50, or 0 if another limit of compaction is given)',
      { min: 0, max: 1_000 },
    ),
  },
  limits: withoutDefaults(GROUP_LIMITS),
};

/** The options without which a server may found a cluster. */
export const FOUNDING_OPTIONS: GuardedOptions = {
  seeds: 'found a cluster of one server',
  founders: 'wait for each server of a list of seeds',
  existingCluster: 'let this server found a cluster',
};

/** A validated configuration with all defaults filled in, except those of `limits`. */
export interface CheckedClusterConfig extends Required<
  Omit<ClusterNodeConfig, 'nodeId' | 'nodeName' | 'advertise' | 'founders' | 'splitBytes' | 'joinRetry' | 'compaction'>
> {
  readonly nodeId: number | undefined;
  readonly nodeName: string | undefined;
  readonly advertise: readonly string[] | undefined;
  readonly founders?: number | undefined;
  readonly splitBytes?: number | undefined;
  readonly joinRetry: JoinRetryConfig;
  readonly compaction: CompactionConfig;
}

type ClusterDefaults = Omit<
  CheckedClusterConfig,
  | 'nodeId'
  | 'nodeName'
  | 'listen'
  | 'advertise'
  | 'seeds'
  | 'founders'
  | 'learnerGroups'
  | 'label'
  | 'leaderPreference'
  | 'limits'
>;

/** Values that apply if the configuration does not say otherwise. */
export const DEFAULT_CLUSTER_CONFIG: ClusterDefaults = /* @__PURE__ */ clusterDefaults();

function clusterDefaults(): ClusterDefaults {
  const {
    seeds: _seeds,
    learnerGroups: _groups,
    label: _label,
    leaderPreference: _preference,
    limits: _limits,
    ...rest
  } = defaultsOf(CLUSTER_SETTINGS) as Partial<CheckedClusterConfig>;
  return rest as ClusterDefaults;
}

/** The election timeout must be at least this many heartbeat intervals. */
export const HEARTBEATS_PER_ELECTION_MIN = 3;

/**
 * Fills in defaults and checks every rule. `canonical` normalises addresses, and throws for invalid ones.
 *
 * @throws InvalidConfig naming the option and the rule
 */
export function checkClusterConfig(
  config: ClusterNodeConfig,
  canonical: (address: string) => string,
): CheckedClusterConfig {
  if (!Array.isArray(config.listen)) refuseOption('listen', 'must be a list of URLs; an empty one listens nowhere');
  checkNoneUnset(config, FOUNDING_OPTIONS);
  const settings = checkSettings(CLUSTER_SETTINGS, config, canonical) as CheckedClusterConfig;
  const hasFixedLimit = (config.compaction?.entries ?? config.compaction?.bytes) !== undefined;
  const compaction = { logPercent: hasFixedLimit ? 0 : DEFAULT_LOG_PERCENT, ...settings.compaction };
  const checked = { ...settings, compaction, seeds: [...new Set(settings.seeds)] };
  checkTiming(checked);
  checkRole(checked);
  checkFounders(checked);
  if (checked.leaseReads && !checked.checkQuorum)
    refuseOption('leaseReads', 'needs checkQuorum, else a leader could outlive its lease');
  return checked;
}

function checkTiming({ tickMs, heartbeatMs, electionTimeoutMs }: CheckedClusterConfig): void {
  if (heartbeatMs % tickMs !== 0)
    refuseOption('heartbeatMs', `must be a multiple of tickMs, ${tickMs} ms, got ${heartbeatMs} ms`);
  if (electionTimeoutMs % tickMs !== 0) {
    refuseOption('electionTimeoutMs', `must be a multiple of tickMs, ${tickMs} ms, got ${electionTimeoutMs} ms`);
  }
  if (heartbeatMs * HEARTBEATS_PER_ELECTION_MIN > electionTimeoutMs) {
    refuseOption(
      'heartbeatMs',
      `got ${heartbeatMs} ms, must be at most 1/${HEARTBEATS_PER_ELECTION_MIN} of electionTimeoutMs, ${electionTimeoutMs} ms`,
    );
  }
}

function checkRole({ voter, forceBootstrap, existingCluster, learnerGroups }: CheckedClusterConfig): void {
  if (!voter && forceBootstrap) refuseOption('forceBootstrap', 'a node with voter false cannot found a cluster');
  if (existingCluster && forceBootstrap)
    refuseOption('existingCluster', 'contradicts forceBootstrap: a cluster that exists is not founded again');
  if (voter && learnerGroups.length > 0)
    refuseOption('learnerGroups', 'only a node with voter false names the groups that it follows');
}

function checkFounders({ founders = 1, seeds, listen }: CheckedClusterConfig): void {
  if (founders > 1 && seeds.every((seed) => listen.includes(seed)))
    refuseOption('founders', `is ${founders}, but the seeds name no server besides this one`);
}
