import { invalidArgument } from '@flotilla/errors/internal';
import { FAULTS } from './faults/faults.js';
import { INVARIANTS } from './invariants/invariants.js';
import { drawPlan, onlyActions, type PlanOverrides } from './plan/draw-plan.js';
import type { SimulationPlan } from './plan/simulation-plan.js';
import { type SimulateResult, SimulationTally } from './simulation-tally.js';
import { Simulation, type SimulationResult } from './simulation.js';
import { minimised } from './story/minimise.js';
import { kvSubject } from './subjects/kv-subject.js';
import type { Subject } from './subjects/subject.js';

/** A range of seeds, including both ends. */
export interface SeedRange {
  readonly from: number;
  readonly to: number;
}

/** Options for `simulate`. */
export interface SimulateOptions extends PlanOverrides {
  readonly seeds: SeedRange;
  /** The system under test (default: the key-value store and its clients). */
  readonly subject?: Subject;
  /** Runs only the actions with these numbers. */
  readonly only?: readonly number[] | undefined;
  /** Maximum number of runs spent on reducing a failure (default 60). 0 disables that. */
  readonly minimiseRuns?: number | undefined;
  /** Also keeps the stories of passing runs (default false). */
  readonly story?: boolean | undefined;
  /** Called after each run. */
  readonly onRun?: (result: SimulationResult) => void;
  /** Once it aborts, no further seed starts. */
  readonly signal?: AbortSignal;
  /**
   * Subscribes to the host's unhandled rejections, and returns a function that unsubscribes. Each rejection is a
   * violation of the current run.
   */
  readonly onUnhandled?: (listener: (error: unknown) => void) => () => void;
}

const MINIMISE_RUNS = 60;

/**
 * Runs one simulation for each seed, one after another. A violation is part of the result, not a rejection.
 *
 * @throws {FlotillaError} InvalidArgument for invalid options
 */
export async function simulate(options: SimulateOptions): Promise<SimulateResult> {
  checkOptions(options);
  const tally = new SimulationTally();
  for (let seed = options.seeds.from; seed <= options.seeds.to && options.signal?.aborted !== true; seed++) {
    const result = await simulateSeed(seed, options);
    tally.add(result);
    options.onRun?.(result);
  }
  return tally.result();
}

/** Runs one seed. After a violation, repeats it with fewer faults and records the story. */
async function simulateSeed(seed: number, options: SimulateOptions): Promise<SimulationResult> {
  const plan = drawPlan(seed, FAULTS, options);
  const chosen = options.only === undefined ? plan : onlyActions(plan, options.only);
  const first = await runPlan(chosen, options, options.story ?? false);
  if (first.violation === undefined) return first;
  const runsMax = options.minimiseRuns ?? MINIMISE_RUNS;
  return runsMax === 0 ? first : minimised(first, (fewer, story) => runPlan(fewer, options, story), runsMax);
}

async function runPlan(
  plan: SimulationPlan,
  { subject, onUnhandled }: SimulateOptions,
  story: boolean,
): Promise<SimulationResult> {
  const run = new Simulation(plan, { subject: subject ?? kvSubject, faults: FAULTS, invariants: INVARIANTS, story });
  const unlisten = onUnhandled?.((error) => run.fail(error));
  const restore = story ? undefined : withoutStackTraces();
  try {
    return await run.run();
  } finally {
    restore?.();
    unlisten?.();
  }
}

/** Disables stack traces, which only stories need, until the returned function is called. */
function withoutStackTraces(): () => void {
  const engine = Error as { stackTraceLimit?: number };
  const before = engine.stackTraceLimit;
  engine.stackTraceLimit = 0;
  return () => {
    if (before === undefined) delete engine.stackTraceLimit;
    else engine.stackTraceLimit = before;
  };
}

function checkOptions({ seeds, nodes, faults, faultsMs }: SimulateOptions): void {
  checkNumber('seeds.from', seeds.from, 0);
  checkNumber('seeds.to', seeds.to, seeds.from);
  if (nodes !== undefined) checkNumber('nodes', nodes, 1);
  if (faultsMs !== undefined) checkNumber('faultsMs', faultsMs, 0);
  const kinds = FAULTS.map(({ kind }) => kind);
  for (const kind of faults ?? []) {
    if (!kinds.includes(kind))
      throw invalidArgument('faults', `there is no fault ${kind}; there are ${kinds.join(', ')}`);
  }
}

function checkNumber(argument: string, value: number, minimum: number): void {
  if (Number.isSafeInteger(value) && value >= minimum) return;
  throw invalidArgument(argument, `${argument} must be an integer ≥ ${minimum}, got ${value}`);
}
