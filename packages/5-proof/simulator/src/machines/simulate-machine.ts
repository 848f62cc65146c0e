import type { StateMachine } from '@flotilla/cluster';
import {
  badArgument,
  check,
  checkOptionNames,
  checkOptions,
  FUNCTION,
  invalidArgument,
  POSITIVE,
  WHOLE,
} from '@flotilla/errors/internal';
import { isMachine, type Machines } from '@flotilla/machine/internal';
import { Prng } from '@flotilla/runtime/virtual';
import { FAULTS } from '../faults/faults.js';
import { InvariantViolation } from '../invariants/invariant.js';
import { INVARIANTS } from '../invariants/invariants.js';
import { SimulationTally } from '../simulation-tally.js';
import { Simulation, type SimulationResult } from '../simulation.js';
import { byteTrial } from './byte-trial.js';
import { CallTally } from './call-tally.js';
import type { ByteChecks } from './checked-byte-machine.js';
import type { SimulateMachineOptions, SimulateMachinesOptions, Testable, UncheckedOptions } from './machine-options.js';
import { machinePlan } from './machine-plan.js';
import type { Trial } from './trial.js';
import { typedTrial } from './typed-trial.js';
import { checkedRules } from './user-invariants.js';

/** What a machine has passed. */
export interface SimulateMachineResult {
  readonly seeds: number;
  /** The number of calls that clients made in the clusters. */
  readonly calls: number;
  /** How often each kind of fault took effect. */
  readonly faults: Readonly<Record<string, number>>;
  /** Only if messages went nowhere, because their machine was not in the test: their number by `machine.command`. */
  readonly undelivered?: Readonly<Record<string, number>>;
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

const ONLY_TYPED = ['keys', 'callers', 'name', 'effects', 'atRest'] as const;

const SEEDS = 3;

/**
 * Runs your machine in simulated clusters, with your calls, under crashes, partitions, snapshots, member changes and
 * splits. With `machines`, it runs several together, with the messages between them. It needs no test runner.
 *
 * @throws {SimulationFailure} at the first failure
 * @throws {FlotillaError} InvalidArgument for invalid options
 */
export async function simulateMachine<M extends Testable | Machines>(
  options: SimulateMachineOptions<M> | SimulateMachinesOptions<M>,
): Promise<SimulateMachineResult> {
  checkOptionNames(options, ['machine', 'machines', 'calls', 'invariants', ...ONLY_TYPED, 'seeds', 'seed']);
  checkOptions(options, { seeds: POSITIVE, seed: WHOLE });
  const { seed: only, seeds = SEEDS } = options;
  if (only !== undefined && options.seeds !== undefined) throw invalidArgument('seed', 'give seed or seeds, not both');
  const tally = new SimulationTally();
  const calls = new CallTally();
  const last = only ?? seeds;
  for (let seed = only ?? 1; seed <= last; seed++) tally.add(await runSeed(options, seed, calls, seed === last));
  const total = tally.result();
  const result = { seeds: total.seeds, calls: total.operations, faults: Object.fromEntries(total.counts) };
  if (calls.undelivered.size === 0) return result;
  console.warn(
    `flotilla: the messages ${[...calls.undelivered.keys()].join(', ')} went nowhere, so nothing that follows them was ` +
      'tested. Pass all machines to simulateMachine, in the option machines.',
  );
  return { ...result, undelivered: Object.fromEntries(calls.undelivered) };
}

function trialOf(options: UncheckedOptions, tally: CallTally, report: (violation: InvariantViolation) => void): Trial {
  const { machine, machines, calls } = options;
  if (machines !== undefined || isMachine(machine)) return typedTrial(options, tally);
  if (typeof machine !== 'function')
    throw badArgument('machine', 'be the result of defineMachine, or a function that creates a StateMachine', machine);
  const misplaced = ONLY_TYPED.find((option) => options[option] !== undefined);
  if (misplaced !== undefined) throw invalidArgument(misplaced, `only a typed machine has ${misplaced}`);
  check('calls', calls, FUNCTION);
  const invariants = checkedRules('invariants', options.invariants ?? {});
  return byteTrial({ create: machine, invariants, report } as ByteChecks<StateMachine>, calls as () => Uint8Array);
}

async function runSeed(
  options: UncheckedOptions,
  seed: number,
  tally: CallTally,
  isLast: boolean,
): Promise<SimulationResult> {
  let reported: InvariantViolation | undefined;
  let trial: Trial;
  try {
    trial = trialOf(options, tally, (violation) => (reported ??= violation));
    await trial.rehearse(new Prng(`${seed}/rehearsal`));
    if (isLast) tally.check();
  } catch (error) {
    throw error instanceof InvariantViolation ? new SimulationFailure(error.message, seed) : error;
  }
  const { subject, faults } = trial;
  const run = await new Simulation(machinePlan(seed, faults), {
    subject,
    faults: FAULTS,
    invariants: INVARIANTS,
  }).run();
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
