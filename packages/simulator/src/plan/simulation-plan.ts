import type { ClusterNodeConfig } from '@flotilla/cluster';
import type { Prng } from '@flotilla/runtime/virtual';
import { type Delay, exponentialDelay, uniformDelay } from '@flotilla/transport/memory';
import type { FaultAction } from '../faults/fault.js';
import type { MachineLayout } from '../world/machine-layout.js';

/**
 * What a run is meant to show. `safety`: faults strike all machines until all is healed at the end. `liveness`: at the
 * end only a part of the cluster, with a majority of every group, is healed and left alone; all else stays broken, and
 * that part must serve.
 */
export type SimulationMode = 'safety' | 'liveness';

/** How long something takes, in ms, as plain data. */
export type PlannedDelay =
  | { readonly kind: 'none' }
  | { readonly kind: 'constant'; readonly ms: number }
  | { readonly kind: 'uniform'; readonly minMs: number; readonly maxMs: number }
  | { readonly kind: 'exponential'; readonly minMs: number; readonly meanMs: number; readonly maxMs: number };

/** What clients do. */
export interface WorkloadPlan {
  readonly clients: number;
  /** Mean pause of a client between two operations, in virtual ms. */
  readonly pauseMs: number;
  /** Keys, or whatever stands for them, that clients contend for. */
  readonly keys: number;
  /** Bytes of a value at most. */
  readonly valueBytes: number;
}

/** How a machine starts for the first time. */
export interface PlannedStart {
  /** Virtual ms after the beginning of the run. */
  readonly atMs: number;
  /**
   * So much later (virtual ms) its disk is lost, if it still waits for a cluster to be founded. It starts again over an
   * empty one.
   */
  readonly diskLostAfterMs?: number;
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
 * All that one run does: plain data, a function of the seed and of what a caller overrides. The same plan is the same
 * run.
 */
export interface SimulationPlan {
  readonly seed: number;
  readonly mode: SimulationMode;
  /** Machines at the start. */
  readonly nodes: number;
  /** One for each machine; left out: all start at once. */
  readonly starts?: readonly PlannedStart[];
  readonly config: PlannedConfig;
  /** Left out: the machines have no labels, and unlimited memory. */
  readonly layout?: MachineLayout;
  /** Size at which a log begins a new segment, in bytes. */
  readonly segmentBytes: number;
  /** Of messages between machines. */
  readonly latency: PlannedDelay;
  /** Of writes and syncs of a disk. */
  readonly diskLatency: PlannedDelay;
  /** Maximum clock drift, in parts per million. */
  readonly driftPpmMax: number;
  readonly workload: WorkloadPlan;
  /** Duration of the faults, in virtual ms. */
  readonly faultsMs: number;
  /** How many actions the seed drew: `actions` may be a part of them. */
  readonly drawn: number;
  /** Ascending by time. */
  readonly actions: readonly FaultAction[];
}

/** The delay that a plan means, as networks take it. */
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

/** A function that draws the delay, or undefined if there is no delay. */
export function samplerOf(planned: PlannedDelay): ((prng: Prng) => number) | undefined {
  if (planned.kind === 'none') return undefined;
  const delay = delayOf(planned);
  if (typeof delay === 'number') return () => delay;
  return (prng) => delay(() => prng.float());
}
