import { mkdtemp, rm } from 'node:fs/promises';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { Command, InvalidArgumentError } from 'commander';
import { Control } from './control.js';
import type { PlantedBug } from './planted-bug.js';
import { ALL_BUGS } from './read-bugs.js';
import { search, type SearchLimits } from './search.js';
import { type BugResult, passes, tableEnd, tableHead, tableRow } from './table.js';

/** The environment of the command. */
export interface CliHost {
  /** Absolute path of the repository. */
  readonly root: string;
  readonly print: (line: string) => void;
}

interface Settings extends SearchLimits {
  readonly only: readonly PlantedBug[];
  readonly list: boolean;
  readonly jobs: number;
  readonly control: boolean;
  readonly verbose: boolean;
}

/** Runs the command and resolves to its exit code. */
export async function runCli(args: readonly string[], host: CliHost): Promise<number> {
  const program = new Command('npm run planted-bugs --')
    .description(
      'Plants each known bug in the sources and lets the suite search for it. The exit code is 1 if one is missed.',
    )
    .option('--only <names>', 'only these bugs, separated by commas', selected, ALL_BUGS)
    .option('--list', 'print the bugs without running anything', false)
    .option('--seeds <n>', 'maximum number of random runs per bug', count, 400)
    .option('--from <seed>', 'first seed', count, 1)
    .option('--seconds <n>', 'maximum processor time for the random runs of a bug (default: no limit)', count)
    .option('--jobs <n>', 'number of bugs tested in parallel', count, availableParallelism())
    .option('--no-control', 'skip the run of the unchanged sources')
    .option('--verbose', 'print every finding in full', false);
  program.parse([...args], { from: 'user' });
  const settings = program.opts<Settings>();
  if (!settings.list) return run(settings, host);
  for (const { name, area, seen } of settings.only) host.print(`${name} (${area}): ${seen}`);
  return 0;
}

function selected(names: string): readonly PlantedBug[] {
  return names.split(',').map((name) => {
    const bug = ALL_BUGS.find((other) => other.name === name);
    if (bug === undefined) throw new InvalidArgumentError(`There is no planted bug '${name}'; --list prints them.`);
    return bug;
  });
}

function count(text: string): number {
  const value = Number(text);
  if (!Number.isSafeInteger(value) || value < 1) throw new InvalidArgumentError(`must be an integer ≥ 1, got ${text}`);
  return value;
}

async function run(settings: Settings, host: CliHost): Promise<number> {
  const folder = await mkdtemp(join(tmpdir(), 'planted-bugs-'));
  try {
    const control = await Control.make(host.root, folder);
    host.print(tableHead());
    const results = await eachOf(settings.only, settings.jobs, async (bug): Promise<BugResult> => {
      const found = await search(bug, settings, { root: host.root, folder, control });
      host.print(tableRow(found));
      if (settings.verbose && found.result.kind === 'found') host.print(`    ${found.result.message}`);
      return found;
    });
    if (settings.control) await runControl(results, settings, host, control);
    for (const failure of control.failures) {
      const what =
        failure.kind === 'found' ? `${failure.by} in ${failure.part}, seed ${failure.seed}` : failure.message;
      host.print(`control: ${what}, without a planted bug`);
      if (settings.verbose && failure.kind === 'found') host.print(`    ${failure.message}`);
    }
    host.print(tableEnd(results));
    return control.failures.length === 0 && results.every(passes) ? 0 : 1;
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

/** Runs the unchanged sources on as many seeds as the longest search took, and on all scenarios that were used. */
async function runControl(
  results: readonly BugResult[],
  { from, jobs }: Settings,
  host: CliHost,
  control: Control,
): Promise<void> {
  const seeds = Math.max(0, ...results.map(({ result }) => result.seeds));
  const scenarios = [...new Set(results.flatMap(({ bug }) => bug.scenario ?? []))];
  const share = Math.ceil(seeds / jobs);
  const runs = Array.from({ length: jobs }, (_, job) =>
    control.run({
      fromSeed: from + job * share,
      seeds: Math.max(0, Math.min(share, seeds - job * share)),
      focus: [],
      scenarios: scenarios.filter((_name, at) => at % jobs === job),
    }),
  );
  await Promise.all(runs);
  if (control.failures.length > 0) return;
  host.print(`control: no findings in ${seeds} seeds and ${scenarios.length} scenarios without a planted bug`);
}

/** Processes all items, `atOnce` in parallel. The results are in the order of the items. */
async function eachOf<T, R>(items: readonly T[], atOnce: number, work: (item: T) => Promise<R>): Promise<R[]> {
  const results: R[] = [];
  let next = 0;
  const worker = async (): Promise<void> => {
    while (next < items.length) {
      const at = next++;
      results[at] = await work(items[at] as T);
    }
  };
  await Promise.all(Array.from({ length: Math.min(atOnce, items.length) }, worker));
  return results;
}
