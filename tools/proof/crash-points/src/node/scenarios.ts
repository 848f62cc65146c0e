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

/** One node is created, used until its log has been compacted several times, stopped gracefully and used again. */
const single: Scenario = {
  name: 'single',
  nodes: 1,
  valueBytes: 200,
  voters: 1,
  members: 1,
  prepare: async () => undefined,
  async body(run) {
    run.start();
    await run.rest(1);
    await run.write(3, 7);
    await run.stop('n1');
    run.start();
    await run.rest(1);
    await run.write(3, 4);
  },
};

/** One node creates the cluster; two others join at the same time as learners and are promoted. */
const join: Scenario = {
  name: 'join',
  nodes: 3,
  valueBytes: 100,
  voters: 3,
  members: 3,
  prepare: async () => undefined,
  async body(run) {
    run.start();
    await run.rest(3);
    await run.write(2, 2);
  },
};

/** Three nodes write data, compact their logs and save their catalogs. */
const writes: Scenario = {
  name: 'writes',
  nodes: 3,
  valueBytes: 300,
  voters: 3,
  members: 3,
  async prepare(run) {
    run.start();
    await run.rest(3);
  },
  async body(run) {
    await run.write(4, 8);
    await run.rest(3);
  },
};

/** A follower was down for so long that the leader sends it a snapshot in several chunks. */
const snapshot: Scenario = {
  name: 'snapshot',
  nodes: 3,
  valueBytes: 700,
  voters: 3,
  members: 3,
  async prepare(run) {
    run.start();
    await run.rest(3);
    await run.write(6, 1);
    run.cluster.node('n3').kill();
    await run.write(6, 5);
  },
  async body(run) {
    run.start('n3');
    await run.rest(3);
    await run.write(2, 1);
  },
};

/** A fourth machine joins and the first one is removed: groups are opened on one node and removed from the other. */
const removal: Scenario = {
  name: 'removal',
  nodes: 4,
  valueBytes: 100,
  voters: 3,
  members: 4,
  async prepare(run) {
    run.start();
    await run.rest();
    await run.write(3, 2);
  },
  async body(run) {
    await removeFounder(run);
    await run.rest(3);
    await run.write(2, 1);
  },
  finish: removeFounder,
};

/** Removes machine n1 from the cluster; the request is repeated until it succeeds. */
async function removeFounder(run: CrashCluster): Promise<void> {
  const { cluster } = run;
  run.leaves('n1');
  const isOut = (): boolean =>
    run.machines.some(
      ({ name, running }) =>
        name !== 'n1' &&
        running?.lifecycle.phase === 'ready' &&
        running.topology().nodes.get(1)?.state === 'decommissioned',
    );
  let asked: Promise<unknown> | undefined;
  await run.until('removing n1', () => {
    if (isOut()) return true;
    asked ??= cluster.admin.members
      .remove(1)
      .catch(() => undefined)
      .finally(() => {
        asked = undefined;
      });
    return false;
  });
  run.left('n1');
}

export const SCENARIOS: readonly Scenario[] = [single, join, writes, snapshot, removal];
