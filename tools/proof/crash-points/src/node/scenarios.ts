import { CrashCluster, type CrashClusterOptions } from './crash-cluster.js';

/** An operation of a cluster that is crashed at each of its steps. */
export interface Scenario {
  /** The name on the command line. */
  readonly name: string;
  readonly nodes: number;
  /** Size of a value, in bytes. */
  readonly valueBytes: number;
  /** Prepares the cluster. No crashes are injected yet. */
  prepare?(run: CrashCluster): Promise<void>;
  /** The part in which crashes are injected. It must complete in spite of them. */
  body(run: CrashCluster): Promise<void>;
  /** What an operator would still do after a crash, so that the result is the same as without one. */
  finish?(run: CrashCluster): Promise<void>;
}

/** Prepares a new cluster for a scenario, lets `use` run it, and then kills all computers. */
export async function withCluster<T>(
  scenario: Scenario,
  seed: number,
  use: (run: CrashCluster) => Promise<T>,
  options: Pick<CrashClusterOptions, 'isContinued' | 'tolerated'> = {},
): Promise<T> {
  using run = new CrashCluster({ ...scenario, seed, ...options });
  await scenario.prepare?.(run);
  return await use(run);
}

export const SCENARIOS: readonly Scenario[] = [
  // One node is created, used until its log has been compacted several times, stopped gracefully and used again.
  {
    name: 'single',
    nodes: 1,
    valueBytes: 200,
    async body(run) {
      await run.startAll(1);
      await run.write(3, 7);
      await run.stop('n1');
      await run.startAll(1);
      await run.write(3, 4);
    },
  },
  // One node creates the cluster; two others join at the same time as learners and are promoted.
  {
    name: 'join',
    nodes: 3,
    valueBytes: 100,
    async body(run) {
      await run.startAll(3);
      await run.write(2, 2);
    },
  },
  // Three nodes write data, compact their logs and save their catalogs.
  {
    name: 'writes',
    nodes: 3,
    valueBytes: 300,
    prepare: (run) => run.startAll(3),
    async body(run) {
      await run.write(4, 8);
      await run.untilSettled(3);
    },
  },
  // A follower was down for so long that the leader sends it a snapshot in several chunks.
  {
    name: 'snapshot',
    nodes: 3,
    valueBytes: 700,
    async prepare(run) {
      await run.startAll(3);
      await run.write(6, 1);
      run.cluster.node('n3').kill();
      await run.write(6, 5);
    },
    async body(run) {
      run.start('n3');
      await run.untilSettled(3);
      await run.write(2, 1);
    },
  },
  // A fourth computer joins and the first one is removed: groups are opened on one node and removed from the other.
  {
    name: 'removal',
    nodes: 4,
    valueBytes: 100,
    async prepare(run) {
      await run.startAll();
      await run.write(3, 2);
    },
    async body(run) {
      await removeFounder(run);
      await run.untilSettled(3);
      await run.write(2, 1);
    },
    finish: removeFounder,
  },
];

/** @throws {RangeError} if there is no such scenario */
export function scenarioNamed(name: string): Scenario {
  const scenario = SCENARIOS.find((one) => one.name === name);
  if (scenario !== undefined) return scenario;
  throw new RangeError(`unknown scenario '${name}'; expected one of ${SCENARIOS.map((one) => one.name).join(', ')}`);
}

/** Removes computer n1 from the cluster; the request is repeated until it succeeds. */
async function removeFounder(run: CrashCluster): Promise<void> {
  const { cluster } = run;
  run.expectRemoval('n1');
  const isOut = (): boolean =>
    run.computers.some(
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
  run.switchOff('n1');
}
