import type { ClusterNodeConfig } from '@flotilla/cluster';
import { type Delay, exponentialDelay, uniformDelay } from '@flotilla/transport/memory';
import type { FaultAction } from '../faults/fault.js';
import type { ComputerLayout } from '../world/computer-layout.js';
import type { PlannedStart, SimulatedClusterOptions } from '../world/simulated-cluster.js';

/**
 * What a run checks. `safety`: faults affect all computers, and all are healed at the end. `liveness`: at first only a
 * majority of every group is healed, and must serve while the rest stays broken.
 */
export type SimulationMode = 'safety' | 'liveness';

/** A distribution of delays in ms, as plain data. */
export type PlannedDelay =
  | { readonly kind: 'none' }
  | { readonly kind: 'constant'; readonly ms: number }
  | { readonly kind: 'uniform'; readonly minMs: number; readonly maxMs: number }
  | { readonly kind: 'exponential'; readonly minMs: number; readonly meanMs: number; readonly maxMs: number };

/** The number and pace of the clients. */
export interface WorkloadPlan {
  readonly clients: number;
  /** Mean pause of a client between two operations, in virtual ms. */
  readonly pauseMs: number;
  /** The number of keys that clients contend for. */
  readonly keys: number;
  /** Maximum size of a value, in bytes. */
  readonly valueBytes: number;
  /** The number of further keys, which hold atomic numbers and expire (default 0). */
  readonly expiringKeys?: number;
  /** The servers relay, and some clients reach them only through a load balancer (default false). */
  readonly oneAddress?: boolean;
  /** Further clients use named keyspaces, atomic ranges and writes under a lock (default false). */
  readonly jobQueue?: boolean;
  /** Further clients write, lock and watch in keyspaces that move to groups of their own (default false). */
  readonly tenants?: boolean;
  /** The quota of some nodes is full now and then (default false). */
  readonly fullQuota?: boolean;
  /**
   * Further clients write once and close, over connections that stall and deliver their bytes much later (default
   * false).
   */
  readonly lateBytes?: boolean;
}

/** Parts of the configuration that plans decide. */
export type PlannedConfig = Pick<
  ClusterNodeConfig,
  | 'numGroups'
  | 'replicationFactor'
  | 'tickMs'
  | 'heartbeatMs'
  | 'electionTimeoutMs'
  | 'preVote'
  | 'checkQuorum'
  | 'leaseReads'
  | 'snapshotChunkBytes'
  | 'compaction'
  | 'limits'
  | 'rebalanceIntervalMs'
  | 'replaceDeadAfterMs'
  | 'splitRequestsPerSecond'
>;

/**
 * Everything that one run does, as plain data. It depends only on the seed and the caller's overrides. The same plan
 * gives the same run.
 */
export interface SimulationPlan {
  readonly seed: number;
  readonly mode: SimulationMode;
  /** Computers at the start. */
  readonly nodes: number;
  /** One for each computer. By default, all start at once. */
  readonly starts?: readonly PlannedStart[];
  readonly config: PlannedConfig;
  /** By default, the computers have no labels and unlimited memory. */
  readonly layout?: ComputerLayout;
  /** Size at which a log begins a new segment, in bytes. */
  readonly segmentBytes: number;
  /** The latency of messages between computers. */
  readonly latency: PlannedDelay;
  /** The latency of disk writes and syncs. */
  readonly diskLatency: PlannedDelay;
  /** Maximum clock drift, in parts per million. */
  readonly driftPpmMax: number;
  readonly workload: WorkloadPlan;
  /** Duration of the faults, in virtual ms. */
  readonly faultsMs: number;
  /** The number of actions that the seed drew. `actions` may be a subset. */
  readonly drawn: number;
  /** Ascending by time. */
  readonly actions: readonly FaultAction[];
}

/** Converts a planned delay to the form that the network takes. */
export function delayOf(planned: PlannedDelay): Delay {
  switch (planned.kind) {
    case 'none':
      return 0;
    case 'constant':
      return planned.ms;
    case 'uniform':
      return uniformDelay(planned.minMs, planned.maxMs);
    case 'exponential':
      return exponentialDelay(planned.meanMs, { minMs: planned.minMs, maxMs: planned.maxMs });
  }
}

/** Converts a planned delay to the latency of a disk's writes and syncs. */
export function diskLatencyOf(planned: PlannedDelay): SimulatedClusterOptions['diskLatencyMs'] {
  if (planned.kind === 'none') return undefined;
  const delay = delayOf(planned);
  return ({ operation }, prng) => {
    if (operation !== 'writeAt' && operation !== 'sync') return 0;
    return typeof delay === 'number' ? delay : delay(() => prng.float());
  };
}
