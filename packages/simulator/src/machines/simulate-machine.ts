import type { StateMachine } from '@flotilla/cluster';
import {
  badArgument,
  check,
  checkOptionNames,
  checkOptions,
  FUNCTION,
  invalidArgument,
  POSITIVE,
  record,
  WHOLE,
} from '@flotilla/errors/internal';
import { Prng } from '@flotilla/runtime/virtual';
import { FAULTS } from '../faults/faults.js';
import { InvariantViolation } from '../invariants/invariant.js';
import { INVARIANTS } from '../invariants/invariants.js';
import { drawPlan } from '../plan/draw-plan.js';
import type { SimulationPlan } from '../plan/simulation-plan.js';
import { SimulationTally } from '../simulation-tally.js';
import { Simulation, type SimulationResult } from '../simulation.js';
import { byteTrial } from './byte-trial.js';
import type { Trial } from './trial.js';
import type { Invariants } from './user-invariants.js';

/** The seeds that `simulateMachine` runs. Each is one cluster with its own calls and faults. */
export interface MachineSeeds {
  /** Runs the seeds from 1 to this number (default 3). */
  readonly seeds?: number | undefined;
  /** Runs only this seed, to repeat a failure. */
  readonly seed?: number | undefined;
}

/** Options for `simulateMachine` with a machine over bytes. */
export interface SimulateByteMachineOptions<Machine extends StateMachine> extends MachineSeeds {
  /** Creates the machine of one replica, in its first state. */
  readonly machine: () => Machine;
  /** Draws the next command. */
  readonly calls: (random: Prng) => Uint8Array;
  /** Rules by name, checked after commands and restores. A rule is broken if it returns false or throws. */
  readonly invariants?: Invariants<[machine: Machine]> | undefined;
}

/** What a machine has passed. */
export interface SimulateMachineResult {
  readonly seeds: number;
  /** The number of calls that clients made in the clusters. */
  readonly calls: number;
  /** How often each kind of fault took effect. */
  readonly faults: Readonly<Record<string, number>>;
}

/** A machine failed in the simulator. The message says what went wrong, and how to repeat it. */
export class SimulationFailure extends Error {
  override readonly name = 'SimulationFailure';
  /** The seed that repeats the failure. */
  readonly seed: number;

  constructor(message: string, seed: number) {
    super(`${message}\nSeed ${seed} failed. To repeat it, call simulateMachine with { seed: ${seed} }.`);
    this.seed = seed;
  }
}

const SEEDS = 3;
/** Duration of the faults of one seed, in virtual ms. */
const FAULTS_MS = 20_000;
/** The faults that make a machine replay its log, take and restore snapshots, and get commands twice. */
const MACHINE_FAULTS = [
  'kill',
  'power-cut',
  'restart',
  'symmetric-partition',
  'connection-reset',
  'transfer',
  'snapshot-now',
  'held-back-follower',
  'join',
  'replace',
  'wipe',
];

/**
 * Runs your machine in simulated clusters, with your calls, under crashes, partitions, snapshots, member changes and
 * splits. It needs no test runner.
 *
 * @throws {SimulationFailure} at the first failure
 * @throws {FlotillaError} InvalidArgument for invalid options
 */
export async function simulateMachine<Machine extends StateMachine>(
  options: SimulateByteMachineOptions<Machine>,
): Promise<SimulateMachineResult> {
  checkOptionNames(options, ['machine', 'calls', 'invariants', 'seeds', 'seed']);
  checkOptions(options, { seeds: POSITIVE, seed: WHOLE });
  const { seed: only, seeds = SEEDS, invariants = {} } = options;
  if (only !== undefined && options.seeds !== undefined) throw invalidArgument('seed', 'give seed or seeds, not both');
  for (const [name, rule] of Object.entries(record('invariants', invariants)))
    check(`invariants.${name}`, rule, FUNCTION);
  const tally = new SimulationTally();
  for (let seed = only ?? 1; seed <= (only ?? seeds); seed++) tally.add(await runSeed(options, seed));
  const total = tally.result();
  return { seeds: total.seeds, calls: total.operations, faults: Object.fromEntries(total.counts) };
}

function trialOf<Machine extends StateMachine>(
  { machine, calls, invariants = {} }: SimulateByteMachineOptions<Machine>,
  report: (violation: InvariantViolation) => void,
): Trial {
  if (typeof machine !== 'function')
    throw badArgument('machine', 'be the result of defineMachine, or a function that creates a StateMachine', machine);
  check('calls', calls, FUNCTION);
  return byteTrial({ create: machine, invariants, report }, calls);
}

async function runSeed<Machine extends StateMachine>(
  options: SimulateByteMachineOptions<Machine>,
  seed: number,
): Promise<SimulationResult> {
  let reported: InvariantViolation | undefined;
  let trial: Trial;
  try {
    trial = trialOf(options, (violation) => (reported ??= violation));
    await trial.rehearse(new Prng(`${seed}/rehearsal`));
  } catch (error) {
    throw error instanceof InvariantViolation ? new SimulationFailure(error.message, seed) : error;
  }
  const { subject, faults } = trial;
  const run = await new Simulation(planOf(seed, faults), { subject, faults: FAULTS, invariants: INVARIANTS }).run();
  if (run.violation === undefined) return run;
  const { invariant, message } = run.violation;
  throw new SimulationFailure(
    reported?.message ?? (invariant === 'equal-state' ? `${message}. ${UNEQUAL}` : message),
    seed,
  );
}

const UNEQUAL =
  'Replicas that got the same commands differ. Look for a variable outside the state, for state that a snapshot ' +
  'leaves out, and for an apply() that treats several commands differently from one at a time.';

/** A short, busy run with small logs, so that snapshots are frequent. */
function planOf(seed: number, faults: readonly string[]): SimulationPlan {
  return drawPlan(seed, FAULTS, {
    mode: 'safety',
    nodes: 3,
    faults: [...MACHINE_FAULTS, ...faults],
    faultsMs: FAULTS_MS,
    config: { numGroups: 1, compaction: { entries: 20 } },
    workload: { clients: 3, pauseMs: 150 },
  });
}
