import { Prng } from '@flotilla/runtime/virtual';
import type { MemoryFiles } from '@flotilla/storage/memory';
import type { Counters } from '@flotilla/simulator/internal';
import type { Tally } from '../report/tally.js';
import { survivalNamed, type SurvivalName } from '../survival/survivals.js';
import { CrashCluster } from './crash-cluster.js';
import { armCrash, type CrashPoint, type Moment, type Step, watchSteps } from './crash-point.js';
import { type Scenario, withCluster } from './scenarios.js';

/** Added to the seed of a run for the run that continues with its disks. */
const RECOVERY_SEED = 1_000_003;

export interface NodeCrashOptions {
  readonly seed: number;
  /** Number of steps per scenario at which one computer crashes. */
  readonly steps: number;
  /** Number of steps per scenario at which all computers lose power. */
  readonly powerCuts: number;
  /** One crash in this many is followed by others during the recovery. */
  readonly secondEvery: number;
}

/** Crashes one computer at a time at the steps of a scenario while the others keep running. */
export async function computerCrashes(scenario: Scenario, options: NodeCrashOptions, tally: Tally): Promise<void> {
  const steps = await stepsOf(scenario, options.seed);
  const prng = new Prng(`${options.seed}/machines/${scenario.name}`);
  const chosen = sample(steps, options.steps, prng);
  tally.points(`node, ${scenario.name}, one computer`, chosen.length, steps.length);
  for (const [at, step] of chosen.entries()) {
    const point = drawPoint(step, at, options, prng);
    await computerCrash(scenario, options.seed, point, tally);
  }
}

/** Repeats one crash of one computer. */
export async function computerCrash(scenario: Scenario, seed: number, point: CrashPoint, tally: Tally): Promise<void> {
  const { step, when, survival, second } = point;
  const replay =
    `--only node --scenario ${scenario.name} --seed ${seed} --node ${step.computer} --${step.kind} ${step.number}` +
    ` --when ${when} --choices ${survival}${second === undefined ? '' : ` --second ${second}`}`;
  const test = async (run: CrashCluster): Promise<void> => {
    const { fired } = armCrash(run, point);
    try {
      await scenario.body(run);
      await scenario.finish?.(run);
      if (fired() === undefined) throw new RangeError(`there is no such ${step.kind}`);
      await run.check();
    } catch (error) {
      throw new Error(`${fired() ?? ''}: ${error instanceof Error ? error.message : String(error)}`, { cause: error });
    }
  };
  await tally.crashState('node', replay, () => withCluster(scenario, seed, test));
}

/** The content of all disks at one step, and the writes acknowledged by then. */
interface PowerCut {
  readonly step: Step;
  readonly when: 'before' | 'during';
  readonly disks: ReadonlyMap<string, MemoryFiles>;
  readonly writes: Counters;
}

/** Cuts the power of all computers at once at the steps of a scenario. */
export async function powerCuts(scenario: Scenario, options: NodeCrashOptions, tally: Tally): Promise<void> {
  const { seed } = options;
  const steps = await stepsOf(scenario, seed);
  const prng = new Prng(`${seed}/power/${scenario.name}`);
  const chosen = sample(steps, options.powerCuts, prng);
  tally.points(`node, ${scenario.name}, all computers`, chosen.length, steps.length);
  for (const cut of await cutsAt(scenario, seed, chosen)) {
    const names = cut.when === 'before' ? ['none'] : ['none', 'all', 'process'];
    for (const survival of [...names, drawOutcomes(prng), drawOutcomes(prng)]) {
      await recoverAll(scenario, seed, cut, survival, tally);
    }
  }
}

/** Repeats one power cut of all computers. */
export async function powerCut(
  scenario: Scenario,
  seed: number,
  point: Omit<CrashPoint, 'second'>,
  tally: Tally,
): Promise<void> {
  const cuts = await cutsAt(scenario, seed, [point.step]);
  const cut = cuts.find(({ when }) => when === point.when);
  if (cut === undefined) throw new RangeError(`there is no such ${point.step.kind}`);
  await recoverAll(scenario, seed, cut, point.survival, tally);
}

async function recoverAll(
  scenario: Scenario,
  seed: number,
  { step, when, disks, writes }: PowerCut,
  survival: SurvivalName,
  tally: Tally,
): Promise<void> {
  const replay =
    `--only node --scenario ${scenario.name} --seed ${seed} --node all --${step.kind} ${step.computer}:${step.number}` +
    ` --when ${when} --choices ${survival}`;
  await tally.crashState('node', replay, async () => {
    // A different seed: with the same random numbers, the new client would have the id of a session that is already in
    // the log.
    using run = new CrashCluster({ ...scenario, seed: seed + RECOVERY_SEED, isContinued: true });
    for (const [name, disk] of disks) run.cluster.node(name).disk.replaceBy(disk.fork(survivalNamed(survival)));
    run.writes = writes.copy();
    run.start();
    await scenario.finish?.(run);
    await run.check();
  });
}

/** All steps of a scenario without crashes. */
export function stepsOf(scenario: Scenario, seed: number): Promise<Step[]> {
  return withCluster(scenario, seed, async (run) => {
    const steps: Step[] = [];
    const stop = watchSteps(run, (step) => void steps.push(step));
    await scenario.body(run);
    stop();
    await run.check();
    return steps;
  });
}

/** The disks at the chosen steps of a run without crashes. */
function cutsAt(scenario: Scenario, seed: number, chosen: readonly Step[]): Promise<PowerCut[]> {
  const wanted = new Set(chosen.map(keyOf));
  return withCluster(scenario, seed, async (run) => {
    const cuts: PowerCut[] = [];
    const note = (step: Step, when: 'before' | 'during'): void => {
      const disks = new Map([...run.cluster.nodes].map(([name, { disk }]) => [name, disk.files.fork('process')]));
      cuts.push({ step, when, disks, writes: run.writes.copy() });
    };
    watchSteps(run, (step) => {
      if (!wanted.has(keyOf(step))) return undefined;
      note(step, 'before');
      if (step.kind === 'event') return undefined;
      return { kind: 'wait', until: Promise.resolve().then(() => note(step, 'during')) };
    });
    await scenario.body(run);
    return cuts;
  });
}

function keyOf({ computer, kind, number }: Step): string {
  return `${computer} ${kind} ${number}`;
}

function sample<T>(items: readonly T[], count: number, prng: Prng): readonly T[] {
  if (items.length <= count) return items;
  const numbers = prng.shuffled(items.map((_, at) => at)).slice(0, count);
  return numbers.sort((a, b) => a - b).map((at) => items[at] as T);
}

function drawPoint(step: Step, at: number, { secondEvery }: NodeCrashOptions, prng: Prng): CrashPoint {
  const when: Moment = step.kind === 'event' ? 'before' : prng.pick(['before', 'during', 'after'] as const);
  const survival = prng.pick(['none', 'all', 'process', drawOutcomes(prng), drawOutcomes(prng)]);
  return { step, when, survival, second: at % secondEvery === 0 ? prng.integer(1, 80) : undefined };
}

/** More outcomes than a crash has choices. Each is either the durable or the newest state. */
function drawOutcomes(prng: Prng): SurvivalName {
  return Array.from({ length: 24 }, () => prng.integer(0, 3)).join(',');
}
