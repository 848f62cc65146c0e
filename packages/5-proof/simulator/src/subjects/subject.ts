import type { Prng } from '@flotilla/runtime/virtual';
import type { Invariant } from '../invariants/invariant.js';
import type { Observation } from '../observation/observation.js';
import type { WorkloadPlan } from '../plan/simulation-plan.js';
import type { Application } from '../world/application.js';
import type { SimulatedCluster } from '../world/simulated-cluster.js';

/** The system under test: an application on the nodes, and its clients. */
export interface Subject {
  readonly application: Application;
  /** Its founders raise the cluster level at once, so that no node can start with an earlier release. */
  readonly raisesLevelAtOnce?: boolean;
  /** Creates the application's own invariants for a run. */
  readonly invariants?: () => readonly Invariant[];
  /** Creates the clients of one run. */
  workload(context: WorkloadContext): Workload;
}

/** The cluster and the plan for the clients of one run. */
export interface WorkloadContext {
  readonly cluster: SimulatedCluster;
  readonly plan: WorkloadPlan;
  /** The clients' random stream. */
  readonly prng: Prng;
}

/** How many keys expired. */
export interface ExpiryCounts {
  readonly keys: number;
  /** Those that ended under another leader than the one that gave them their time, in the same group. */
  readonly afterLeaderChange: number;
  /** Those that a split had moved to another group since they got their time. */
  readonly afterSplit: number;
}

/**
 * The clients of one run. Each has its own runtime in the virtual world (`cluster.world.createRuntime()`), which faults
 * do not affect.
 */
export interface Workload {
  /** The number of operations that were started. */
  readonly operations: number;
  /** The number of histories that the checker could not decide within its budget. Valid after `check`. */
  readonly undecided: number;
  /** Undefined if the clients write no keys that expire. */
  readonly expired?: ExpiryCounts | undefined;
  /** Receives each observation synchronously. It must only compare and record. @throws {InvariantViolation} */
  observe?(observation: Observation): void;
  /** Starts the clients, and resolves once they are connected. */
  start(): Promise<void>;
  /** Stops starting operations, and resolves once all have ended. */
  stop(): Promise<void>;
  /**
   * Writes and reads once in every group, through ordinary clients; resolves when all that succeeded. Called after
   * `stop`.
   */
  probe(): Promise<void>;
  /** Checks the clients' history once the cluster is at rest. @throws {InvariantViolation} */
  check(): void | Promise<void>;
  close(): Promise<void>;
}
