import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { bundleSuite } from './bundle.js';
import type { Control } from './control.js';
import { hunt, type HuntResult, SUITE_ENTRY } from './hunt.js';
import type { PlantedBug } from './planted-bug.js';
import type { BugResult } from './table.js';
import { CRASH_POINTS_ENTRY, type CrashLayer, tryCrashPoints } from './try-crash-points.js';

/** Limits for the random runs of one bug. They apply to the focused runs and to those with all faults separately. */
export interface SearchLimits {
  /** First seed. */
  readonly from: number;
  readonly seeds: number;
  /** Processor time. With this limit, the result depends on the computer. */
  readonly seconds?: number;
}

/** The state that all searches share. */
export interface SearchContext {
  /** Absolute path of the repository. */
  readonly root: string;
  /** A folder for bundles. */
  readonly folder: string;
  readonly control: Pick<Control, 'run' | 'runCrashPoints'>;
}

/**
 * Searches for a bug with the scenario or the crash points that it names, which must find it. Any other bug gets random
 * runs.
 */
export async function search(bug: PlantedBug, limits: SearchLimits, context: SearchContext): Promise<BugResult> {
  const { scenario, crashPoints } = bug;
  if (crashPoints !== undefined) return { bug, result: await crashPointRuns(bug, crashPoints, context) };
  const bundle = join(context.folder, `${bug.name}.mjs`);
  await bundleSuite({ root: context.root, entry: SUITE_ENTRY, outfile: bundle, bug });
  const result = await (scenario === undefined
    ? focusedThenAllFaults(bundle, bug.faults, limits, context)
    : scenarioRun(bundle, scenario));
  await rm(bundle);
  return { bug, result };
}

async function focusedThenAllFaults(
  bundle: string,
  faults: readonly string[] | undefined,
  limits: SearchLimits,
  context: SearchContext,
): Promise<HuntResult> {
  if (faults === undefined) return await randomRuns(bundle, [], limits, context);
  const focused = await randomRuns(bundle, faults, limits, context);
  if (focused.kind !== 'clean') return focused;
  const all = await randomRuns(bundle, [], limits, context);
  return { ...all, seeds: focused.seeds + all.seeds, seconds: focused.seconds + all.seconds };
}

/** A history that the checker could not decide does not show a bug. */
function isUndecided(result: HuntResult): boolean {
  return result.kind === 'found' && result.by === 'undecided';
}

async function scenarioRun(bundle: string, scenario: string): Promise<HuntResult> {
  const result = await hunt(bundle, { fromSeed: 0, seeds: 0, focus: [], scenarios: [scenario] });
  return isUndecided(result) ? { kind: 'clean', seeds: 0, seconds: result.seconds } : result;
}

async function crashPointRuns(
  bug: PlantedBug,
  layer: CrashLayer,
  { root, folder, control }: SearchContext,
): Promise<HuntResult> {
  const bundle = join(folder, `${bug.name}-crash-points.mjs`);
  await bundleSuite({ root, entry: CRASH_POINTS_ENTRY, outfile: bundle, bug });
  const result = await tryCrashPoints(bundle, layer);
  await rm(bundle);
  const failsUnchanged = result.kind === 'found' && (await control.runCrashPoints(layer)).kind === 'found';
  return failsUnchanged ? { kind: 'clean', seeds: 0, seconds: result.seconds } : result;
}

/**
 * A finding does not count if the unchanged sources fail on the same seed too. The search then continues with the next
 * seed.
 */
async function randomRuns(
  bundle: string,
  focus: readonly string[],
  limits: SearchLimits,
  { control }: SearchContext,
): Promise<HuntResult> {
  let [seeds, seconds] = [0, 0];
  for (;;) {
    const budget = limits.seconds === undefined ? {} : { budgetMs: (limits.seconds - seconds) * 1_000 };
    const rest = { fromSeed: limits.from + seeds, seeds: limits.seeds - seeds, ...budget };
    const result = await hunt(bundle, { ...rest, focus, scenarios: [] });
    seeds += result.seeds;
    seconds += result.seconds;
    const total = { ...result, seeds, seconds };
    if (result.kind !== 'found') return total;
    if (result.seeds === 0) throw new Error(`the suite failed before its first seed: ${result.message}`);
    if (isUndecided(result)) continue;
    const unchanged = await control.run({ fromSeed: result.seed, seeds: 1, focus, scenarios: [] });
    if (unchanged.kind !== 'found') return total;
  }
}
