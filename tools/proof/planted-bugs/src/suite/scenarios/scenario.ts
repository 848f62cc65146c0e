import type { PlannedConfig, Subject, WorkloadPlan } from '@flotilla/simulator';
import type { ScenarioRun } from './scenario-run.js';

/**
 * A schedule that is known to reveal a bug, run on a whole cluster. Its steps replace the random faults; clients,
 * invariants and the final checks are the same as in any other run.
 */
export interface Scenario {
  /** Seed of everything that the steps do not determine (default 1). */
  readonly seed?: number;
  /** What the nodes run, and its clients (default: the key-value store). */
  readonly subject?: () => Subject | Promise<Subject>;
  /** Default 3. */
  readonly nodes?: number;
  /** How long the clients run, in virtual ms. */
  readonly faultsMs: number;
  /** Changes to the default: one data group, with an election timeout of half a second. */
  readonly config?: PlannedConfig;
  /** Changes to the default: two clients on two keys, with pauses of 100 ms. */
  readonly workload?: Partial<WorkloadPlan>;
  /** Runs the steps in virtual time. Afterwards, the run heals everything that was cut or stopped. */
  play(run: ScenarioRun): Promise<void>;
}

/** Scenarios by their names, which are in kebab-case. */
export type Scenarios = Readonly<Record<string, Scenario>>;

/** A configuration under which no log is compacted during a scenario. */
export const NO_COMPACTION: PlannedConfig = { compaction: { entries: 100_000 } };
