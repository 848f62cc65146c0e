import type { PlanOverrides, SimulatedCluster } from '@flotilla/simulator';

/**
 * A schedule that is known to reveal a bug, run on a whole cluster. Its steps replace the random faults; clients,
 * invariants and the final checks are the same as in any other run.
 */
export interface Scenario {
  /** In kebab-case. */
  readonly name: string;
  /** The origin of the schedule. */
  readonly source: string;
  /** The configuration of the cluster, without faults. */
  readonly plan: PlanOverrides;
  /** Seed of everything that the steps do not determine. */
  readonly seed: number;
  /**
   * Runs the steps in virtual time. Afterwards, the run heals everything that was cut or stopped. Resolves with a
   * description if an expectation of the scenario itself does not hold.
   */
  play(cluster: SimulatedCluster, wait: (ms: number) => Promise<void>): Promise<string | undefined>;
}

/** One group with an election timeout of half a second, for scenarios that need nothing special. */
export const ONE_GROUP = {
  numGroups: 1,
  tickMs: 50,
  heartbeatMs: 50,
  electionTimeoutMs: 500,
  preVote: true,
  checkQuorum: true,
} as const;
