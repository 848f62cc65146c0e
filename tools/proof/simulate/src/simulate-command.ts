import { systemRuntime } from '@flotilla/runtime/system';
import { type PlanOverrides, type SeedRange, simulate, type SimulationResult, storyText } from '@flotilla/simulator';
import { Command } from 'commander';
import {
  actionNumbers,
  clusterSizes,
  extent,
  faultKinds,
  mode,
  positiveNumber,
  seedRange,
  type SubjectName,
  subjectName,
  subjectOf,
  wholeNumber,
} from './arguments.js';
import { printTotals, violationText } from './report.js';
import { studyElections, studyGraphs, studyHeartbeats, studyLastingFaults, studySlowLinks } from './studies.js';
import { onUnhandledRejection } from './process-guards.js';

const MS_PER_MINUTE = 60_000;

/** Options that change plans. The command that replays a run must repeat them. */
export interface PlanFlags {
  readonly subject?: SubjectName;
  readonly mode?: 'safety' | 'liveness';
  readonly nodes?: number;
  readonly faults?: readonly string[];
  readonly faultsMs?: number;
}

interface SimulateFlags extends PlanFlags {
  readonly seed?: number;
  readonly seeds?: SeedRange;
  readonly minutes?: number;
  readonly only?: readonly number[];
  readonly story?: true;
  readonly minimiseRuns?: number;
  readonly slowLinks?: true;
  readonly lastingFaults?: true;
  readonly graphs?: 'named' | 'all' | true;
  readonly elections?: number;
  readonly heartbeats?: readonly number[];
}

/** Adds the options that change plans. */
export function withPlanFlags(command: Command): Command {
  return command
    .option(
      '--subject <subject>',
      'kv, the key-value store (default); machine, a typed state machine; bank, one that moves money; backups of such a bank; shop, an order saga; search, indexes; disk, a machine on disk; tenants, with real SQLite; engine-splits and tenant-splits, whose groups keep being split; deploys of their releases; mistakes that a team takes back; canary, a release that is held and withdrawn; machine-deploys, the releases of a typed machine; or databases, beside keys, locks and a machine',
      subjectName,
    )
    .option('--mode <mode>', 'safety or liveness (default: chosen by each seed)', mode)
    .option('--nodes <count>', 'number of computers at the start (default: chosen by each seed)', wholeNumber)
    .option('--faults <kinds>', 'kinds of fault, such as crash,cut, or none (default: chosen by each seed)', faultKinds)
    .option('--faults-ms <ms>', 'duration of the faults, in virtual ms', wholeNumber);
}

export function overridesOf({ mode, nodes, faults, faultsMs }: PlanFlags): PlanOverrides {
  return { mode, nodes, faults, faultsMs };
}

/** The options as they were given. */
export function flagsText({ subject, mode, nodes, faults, faultsMs }: PlanFlags): string {
  return [
    subject === undefined ? '' : ` --subject ${subject}`,
    mode === undefined ? '' : ` --mode ${mode}`,
    nodes === undefined ? '' : ` --nodes ${nodes}`,
    faults === undefined ? '' : ` --faults ${faults.length === 0 ? 'none' : faults.join(',')}`,
    faultsMs === undefined ? '' : ` --faults-ms ${faultsMs}`,
  ].join('');
}

/** `simulate`: runs seeds in this process. */
export function simulateCommand(): Command {
  const command = new Command('simulate')
    .description('simulate whole clusters under faults')
    .option('--seed <seed>', 'run one seed', wholeNumber)
    .option('--seeds <range>', 'run a range of seeds (default 1..20)', seedRange)
    .option('--minutes <minutes>', 'run further seeds for this long', positiveNumber)
    .option('--only <actions>', 'with --seed: run only these faults of its plan, such as 3,7, or none', actionNumbers)
    .option('--minimise-runs <count>', 'maximum number of runs to find a shorter story (default 60)', wholeNumber)
    .option('--story', 'with --seed: print the story even if nothing was violated');
  command
    .option('--slow-links', 'run the seeds without faults, on links that stay slow or far')
    .option('--lasting-faults', 'run the seeds on about 15 servers, of which some stay broken')
    .option(
      '--graphs [extent]',
      'instead of seeds: test all ways to cut links between three computers, and some between five (all: every shape)',
      extent,
    )
    .option(
      '--elections <count>',
      'instead of seeds: simulate this many elections for each figure of the Raft thesis',
      wholeNumber,
    )
    .option(
      '--heartbeats <sizes>',
      'instead of seeds: count what idle clusters send, such as 5,20,50 servers',
      clusterSizes,
    );
  return withPlanFlags(command).action(runSimulate);
}

async function runSimulate(flags: SimulateFlags, command: Command): Promise<void> {
  checkTogether(flags, command);
  const { graphs, elections, heartbeats, seed } = flags;
  if (graphs !== undefined) process.exitCode = await studyGraphs(graphs === 'all' ? 'all' : 'named', seed ?? 1);
  if (elections !== undefined) process.exitCode ||= await studyElections(elections, seed ?? 1);
  if (heartbeats !== undefined) await studyHeartbeats(heartbeats, seed ?? 1);
  if (graphs !== undefined || elections !== undefined || heartbeats !== undefined) return;
  if (flags.slowLinks === true) process.exitCode = await studySlowLinks(seedsOf(flags));
  else if (flags.lastingFaults === true) process.exitCode = await studyLastingFaults(seedsOf(flags));
  else await runSeeds(flags);
}

async function runSeeds(flags: SimulateFlags): Promise<void> {
  const abort = new AbortController();
  const { minutes } = flags;
  const timer =
    minutes === undefined ? undefined : systemRuntime.setTimer(minutes * MS_PER_MINUTE, () => abort.abort());
  const result = await simulate({
    ...overridesOf(flags),
    subject: await subjectOf(flags.subject),
    seeds: seedsOf(flags),
    only: flags.only,
    story: flags.story,
    minimiseRuns: flags.minimiseRuns,
    signal: abort.signal,
    onUnhandled: onUnhandledRejection,
    onRun: (run) => process.stdout.write(runText(run, flags)),
  });
  timer?.cancel();
  process.exitCode = printTotals(result, flags.faults);
}

function seedsOf({ seed, seeds, minutes }: SimulateFlags): SeedRange {
  if (seed !== undefined) return { from: seed, to: seed };
  if (minutes === undefined) return seeds ?? { from: 1, to: 20 };
  return { from: seeds?.from ?? 1, to: seeds?.to ?? Number.MAX_SAFE_INTEGER };
}

function checkTogether({ seed, seeds, minutes, only, story, elections }: SimulateFlags, command: Command): void {
  if (elections === 0) command.error('error: --elections must be at least 1');
  if (seed !== undefined && (seeds !== undefined || minutes !== undefined)) {
    command.error('error: --seed runs a single seed; use --seeds or --minutes for several');
  }
  if (seed === undefined && (only !== undefined || story !== undefined)) {
    command.error('error: --only and --story require --seed');
  }
}

function runText(run: SimulationResult, flags: SimulateFlags): string {
  if (run.violation !== undefined) return violationText(run, flagsText(flags));
  if (flags.story === true) return `${storyText(run)}\n`;
  return flags.seed === undefined ? '' : `seed ${run.plan.seed} hash ${run.hash}\n`;
}
