import type { ClusterNodeConfig } from '@flotilla/cluster';
import { CrashCluster, type CrashClusterOptions } from './crash-cluster.js';

/** An operation of a cluster that is crashed at each of its steps. */
export interface Scenario {
  /** The name on the command line. */
  readonly name: string;
  readonly nodes: number;
  readonly config?: Partial<ClusterNodeConfig>;
  /** Size of a value, in bytes. */
  readonly valueBytes: number;
  /** Prepares the cluster. No crashes are injected yet. */
  prepare(run: CrashCluster): Promise<void>;
  /** The part in which crashes are injected. It must complete in spite of them. */
  body(run: CrashCluster): Promise<void>;
  /** What an operator would still do after a crash, so that the result is the same as without one. */
  finish?(run: CrashCluster): Promise<void>;
  /** Expected number of voters of every group at the end. */
  readonly voters: number;
  /** Number of machines that were ever admitted. */
  readonly members: number;
}

/** Creates the cluster for a scenario without starting it. */
export function clusterOf(
  scenario: Scenario,
  seed: number,
  options: Pick<CrashClusterOptions, 'isContinued' | 'tolerated'> = {},
): CrashCluster {
  const { nodes, config = {}, valueBytes } = scenario;
  return new CrashCluster({ seed, nodes, config, valueBytes, ...options });
}
