import { randomInt } from 'node:crypto';
import { availableParallelism } from 'node:os';
import { systemRuntime } from '@flotilla/runtime/system';
import { FAULTS, type SeedRange, type SimulationResult } from '@flotilla/simulator';
import { SimulationTally } from '@flotilla/simulator/internal';
import { Command, Option } from 'commander';
import { positiveNumber, seedRange, wholeNumber } from './arguments.js';
import { faultTable, printTotals, row, violationText } from './report.js';
import { flagsText, overridesOf, type PlanFlags, withPlanFlags } from './simulate-command.js';
import { type TorturePoolOptions, runPool } from './torture-pool.js';

const ALL_KINDS = FAULTS.map(({ kind }) => kind);
const MS_PER_HOUR = 3_600_000;
const MS_PER_MINUTE = 60_000;
const PROGRESS_MS = 30_000;
/** New seeds start between these two, far above the ranges that people and CI choose. */
const NEW_SEEDS = [1_000_000, 2_000_000_000] as const;
/** `--every-fault` gives up after this many further seeds. */
const EXTRA_SEEDS_MAX = 10;

interface TortureFlags extends PlanFlags {
  readonly seeds: SeedRange;
  readonly newSeeds?: number;
  readonly everyFault?: boolean;
  readonly hours?: number;
  readonly simulatedHours?: number;
  readonly cpuMinutes?: number;
  readonly workers: number;
  readonly minimiseRuns: number;
}

/** `torture`: runs seeds on all cores, for hours. */
export function tortureCommand(): Command {
  const command = new Command('torture')
    .description('simulate many seeds on all cores')
    .option('--seeds <range>', 'run a range of seeds', seedRange, { from: 1, to: 10_000 })
    .addOption(
      new Option('--new-seeds <count>', 'run this many seeds from a random start, which is printed')
        .argParser(wholeNumber)
        .conflicts('seeds'),
    )
    .addOption(new Option('--every-fault', 'add seeds until every kind of fault has taken effect').conflicts('faults'))
    .option('--hours <hours>', 'start no more runs after this many hours', positiveNumber)
    .option('--simulated-hours <hours>', 'start no more runs after this many simulated hours', positiveNumber)
    .option('--cpu-minutes <minutes>', 'start no more runs after this much CPU time in total', positiveNumber)
    .option('--minimise-runs <count>', 'maximum number of runs to find a shorter story', wholeNumber, 30)
    .option('--workers <count>', 'number of parallel processes', wholeNumber, availableParallelism());
  return withPlanFlags(command).action(runTorture);
}

async function runTorture(flags: TortureFlags, command: Command): Promise<void> {
  if (flags.workers < 1) command.error('error: --workers must be at least 1');
  if (flags.newSeeds === 0) command.error('error: --new-seeds must be at least 1');
  const seeds = flags.newSeeds === undefined ? flags.seeds : drawSeeds(flags.newSeeds, flags);
  const endMs = systemRuntime.now() + (flags.hours ?? Infinity) * MS_PER_HOUR;
  const cpuMsMax = (flags.cpuMinutes ?? Infinity) * MS_PER_MINUTE;
  const virtualMsMax = (flags.simulatedHours ?? Infinity) * MS_PER_HOUR;
  const tally = new SimulationTally();
  let next = seeds.from;
  let cpuMsUsed = 0;
  let printedAtMs = systemRuntime.now();
  await runPool({
    ...poolOptions(flags),
    nextSeed: () => {
      const isTimeOver = systemRuntime.now() >= endMs || cpuMsUsed >= cpuMsMax;
      const isOver = isTimeOver || tally.result().virtualMs >= virtualMsMax || next > seeds.to;
      return isOver ? undefined : next++;
    },
    onRun: (run, cpuMs) => {
      record(run, flags, tally);
      cpuMsUsed += cpuMs;
      if (systemRuntime.now() - printedAtMs < PROGRESS_MS) return;
      printedAtMs = systemRuntime.now();
      process.stderr.write(`${row(tally.result())}\n`);
    },
  });
  if (flags.everyFault === true) await addMissingFaults(next, flags, tally);
  const result = tally.result();
  process.exitCode = printTotals(
    result,
    flags.everyFault === true ? ALL_KINDS : flags.faults,
    `${faultTable(result)}\n\n`,
  );
}

/**
 * Runs further seeds with only the kinds of fault that have had no effect. One at a time, so that every computer runs
 * the same.
 */
async function addMissingFaults(from: number, flags: TortureFlags, tally: SimulationTally): Promise<void> {
  for (let seed = from; seed < from + EXTRA_SEEDS_MAX; seed++) {
    const faults = ALL_KINDS.filter((kind) => !tally.result().counts.has(kind));
    if (faults.length === 0) return;
    const own = { ...flags, faults, workers: 1 };
    const seeds = [seed];
    await runPool({ ...poolOptions(own), nextSeed: () => seeds.pop(), onRun: (run) => record(run, own, tally) });
  }
}

function poolOptions(flags: TortureFlags): Omit<TorturePoolOptions, 'nextSeed' | 'onRun'> {
  const { workers, subject, minimiseRuns } = flags;
  return { workers, subject, minimiseRuns, overrides: overridesOf(flags) };
}

function record(run: SimulationResult, flags: PlanFlags, tally: SimulationTally): void {
  tally.add(run);
  if (run.violation !== undefined) process.stdout.write(violationText(run, flagsText(flags)));
}

/** Chooses a random range of seeds, and prints the command that repeats it. */
function drawSeeds(count: number, flags: PlanFlags): SeedRange {
  const from = randomInt(...NEW_SEEDS);
  const to = from + count - 1;
  process.stdout.write(`repeat: npm run torture -- --seeds ${from}..${to}${flagsText(flags)}\n`);
  return { from, to };
}
