import { drawPlan, type Fault, INVARIANTS, Simulation, type SimulationPlan, type Violation } from '@flotilla/simulator';
import { kvSubject, LastingFaultRun } from '@flotilla/simulator/internal';
import { BACKUP_SCENARIOS } from './backups.js';
import { CLIENT_SCENARIOS } from './client-requests.js';
import { ELECTION_SCENARIOS } from './elections.js';
import { ERASURE_SCENARIOS } from './erasure.js';
import { EXPIRY_SCENARIOS } from './expiry.js';
import { LASTING_FAULT_SCENARIOS } from './lasting-faults.js';
import { MACHINE_SCENARIOS } from './machines.js';
import { MEMBERSHIP_SCENARIOS } from './membership.js';
import { READ_SCENARIOS } from './reads.js';
import { REPLICATION_SCENARIOS } from './replication.js';
import { UnmetExpectation, ScenarioRun } from './scenario-run.js';
import type { Scenario, Scenarios } from './scenario.js';
import { SNAPSHOT_SCENARIOS } from './snapshots.js';
import { SPLIT_SCENARIOS } from './splits.js';
import { TENANT_SCENARIOS } from './tenants.js';

const SCENARIOS: Scenarios = {
  ...BACKUP_SCENARIOS,
  ...CLIENT_SCENARIOS,
  ...ELECTION_SCENARIOS,
  ...ERASURE_SCENARIOS,
  ...EXPIRY_SCENARIOS,
  ...MACHINE_SCENARIOS,
  ...MEMBERSHIP_SCENARIOS,
  ...READ_SCENARIOS,
  ...REPLICATION_SCENARIOS,
  ...SNAPSHOT_SCENARIOS,
  ...SPLIT_SCENARIOS,
  ...TENANT_SCENARIOS,
};

export const SCENARIO_NAMES: readonly string[] = Object.keys({ ...SCENARIOS, ...LASTING_FAULT_SCENARIOS });

const CONFIG = { numGroups: 1, tickMs: 50, heartbeatMs: 50, electionTimeoutMs: 500, preVote: true, checkQuorum: true };
const WORKLOAD = {
  clients: 2,
  pauseMs: 100,
  keys: 2,
  valueBytes: 16,
  expiringKeys: 0,
  oneAddress: false,
  jobQueue: false,
  fullQuota: false,
  lateBytes: false,
};
/** The only action of a plan, which plays the steps. */
const ACTION = { number: 0, atMs: 0, target: { kind: 'cluster' }, durationMs: 0, amount: 0, choice: 0 } as const;

/**
 * Runs a scenario. Resolves with the first violation of an invariant, or else with the scenario's unmet expectation.
 *
 * @throws RangeError if there is no such scenario
 */
export async function playScenario(
  name: string,
  onUnhandled: (listener: (error: unknown) => void) => () => void,
): Promise<Violation | undefined> {
  const lasting = LASTING_FAULT_SCENARIOS[name];
  if (lasting !== undefined) return (await new LastingFaultRun(lasting).run()).violation;
  const scenario = SCENARIOS[name];
  if (scenario === undefined) throw new RangeError(`unknown scenario '${name}'`);
  const plan = planOf(name, scenario);
  let unmet: string | undefined;
  const steps: Fault = {
    kind: name,
    family: 'process',
    everyMs: 1,
    draw: () => ACTION,
    inject: async (cluster) => {
      const run = new ScenarioRun(cluster, plan.workload.clients);
      try {
        await scenario.play(run);
      } catch (error) {
        if (!(error instanceof UnmetExpectation)) throw error;
        unmet = error.message;
      } finally {
        run.releaseDisks();
      }
    },
  };
  const simulation = new Simulation(plan, {
    subject: (await scenario.subject?.()) ?? kvSubject,
    faults: [steps],
    invariants: INVARIANTS,
  });
  const unlisten = onUnhandled((error) => simulation.fail(error));
  const { violation, virtualMs } = await simulation.run();
  unlisten();
  if (violation !== undefined || unmet === undefined) return violation;
  return { invariant: 'expectation', message: unmet, atMs: virtualMs };
}

function planOf(name: string, { seed = 1, nodes = 3, faultsMs, config, workload }: Scenario): SimulationPlan {
  const overrides = { nodes, faultsMs, config: { ...CONFIG, ...config }, workload: { ...WORKLOAD, ...workload } };
  const plan = drawPlan(seed, [], { mode: 'safety', ...overrides });
  return {
    ...plan,
    // Nothing varies, so that the steps of a scenario always take the same time.
    config: { ...plan.config, compaction: { ...plan.config.compaction, logPercent: 0 } },
    starts: [],
    driftPpmMax: 0,
    latency: { kind: 'constant', ms: 5 },
    diskLatency: { kind: 'none' },
    drawn: 1,
    actions: [{ ...ACTION, kind: name }],
  };
}
