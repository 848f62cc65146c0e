import type { Prng } from '@flotilla/runtime/virtual';
import type { Observation } from '../observation/observation.js';
import type { Invariant } from '../invariants/invariant.js';
import type { WorkloadPlan } from '../plan/simulation-plan.js';
import type { Application } from '../world/application.js';
import type { SimulatedCluster } from '../world/simulated-cluster.js';

/** The system under test: an application on the nodes, and its clients. */
export interface Subject {
  readonly application: Application;
  /** Creates the application's own invariants for a run. */
  readonly invariants?: () => readonly Invariant[];
  /** Clients of one run. */
  workload(context: WorkloadContext): Workload;
}

/** What clients of one run know. */
export interface WorkloadContext {
  readonly cluster: SimulatedCluster;
  readonly plan: WorkloadPlan;
  /** The clients' random stream. */
  readonly prng: Prng;
}

/**
 * Clients of one run. They live in the virtual world, on runtimes of their own (`cluster.world.createRuntime()`), and
 * are never struck by faults.
 */
export interface Workload {
  /** Operations that were begun. */
  readonly operations: number;
  /** Histories for which the checker came to no verdict within its budget; known after `check`. */
  readonly undecided: number;
  /** Receives each observation synchronously. It must only compare and record. @throws {InvariantViolation} */
  observe?(observation: Observation): void;
  /** Clients begin; resolves once they are connected. */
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
