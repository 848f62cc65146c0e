import type { Prng } from '@flotilla/runtime/virtual';
import type { CrashChoice, MemoryFiles, Survival } from '@flotilla/storage/memory';

/**
 * What survives a crash, as on the command line: `none`, `all` or `process` (see {@link Survival}), or the outcomes of
 * the choices in the order in which the crash requests them, separated by commas.
 */
export type SurvivalName = string;

/** The disk after a crash. */
export interface Remains {
  readonly survival: SurvivalName;
  readonly files: MemoryFiles;
}

/**
 * The survival with this name. After the named outcomes, the durable state is chosen.
 *
 * @throws {RangeError} for an invalid name
 */
export function survivalNamed(name: SurvivalName): Survival {
  if (name === 'none' || name === 'all' || name === 'process') return name;
  const outcomes = name === '' ? [] : name.split(',').map(Number);
  if (!outcomes.every((outcome) => Number.isSafeInteger(outcome) && outcome >= 0))
    throw new RangeError(`expected none, all, process or outcomes such as 0,1,1, got '${name}'`);
  return replay(outcomes).survival;
}

/** The possible survivals of a crash at this moment. */
export interface Survivals {
  readonly remains: readonly Remains[];
  /** Whether the list is complete. */
  readonly isComplete: boolean;
}

/**
 * Crashes copies of a disk in every possible way if there are at most `limit` ways. Otherwise chooses `limit` of them:
 * nothing survives, everything survives, each thing alone, everything except one thing (as many of these as fit), and
 * random ones. The death of the process alone is added in both cases.
 *
 * The disk itself is not changed.
 */
export function survivalsOf(files: MemoryFiles, limit: number, prng: Prng): Survivals {
  const process: Remains = { survival: 'process', files: files.fork('process') };
  const all = everySurvival(files, limit);
  if (all !== undefined) return { remains: [...all, process], isComplete: true };
  const remains: Remains[] = [process];
  const counts = countsOf(files);
  for (const outcomes of sampleOf(counts, limit, prng)) remains.push(crashed(files, outcomes));
  return { remains, isComplete: false };
}

/** All survivals, found by walking the tree of choices; `undefined` if there are more than `limit`. */
function everySurvival(files: MemoryFiles, limit: number): Remains[] | undefined {
  let product = 1;
  for (const { count } of files.choices()) {
    product *= count;
    if (product > limit) return undefined;
  }
  const list: Remains[] = [];
  let outcomes: number[] | undefined = [];
  while (outcomes !== undefined) {
    const { survival, asked } = replay(outcomes);
    const left = files.fork(survival);
    list.push({ survival: nameOf(asked.map(({ outcome }) => outcome)), files: left });
    outcomes = next(asked);
  }
  return list;
}

/** The next leaf in the tree of choices. */
function next(asked: readonly Asked[]): number[] | undefined {
  const outcomes = asked.map(({ outcome }) => outcome);
  for (let at = asked.length - 1; at >= 0; at--) {
    const { outcome, count } = asked[at] as Asked;
    if (outcome + 1 < count) return [...outcomes.slice(0, at), outcome + 1];
  }
  return undefined;
}

interface Asked {
  readonly outcome: number;
  readonly count: number;
}

/** A survival that returns these outcomes in order and the durable state after that, and records each choice. */
function replay(outcomes: readonly number[]): { survival: (choice: CrashChoice) => number; asked: Asked[] } {
  const asked: Asked[] = [];
  const survival = ({ count }: CrashChoice): number => {
    const outcome = Math.min(outcomes[asked.length] ?? 0, count - 1);
    asked.push({ outcome, count });
    return outcome;
  };
  return { survival, asked };
}

/** The number of outcomes of each choice, in the order of a crash in which everything survives. */
function countsOf(files: MemoryFiles): number[] {
  const counts: number[] = [];
  files.fork(({ count }) => {
    counts.push(count);
    return count - 1;
  });
  return counts;
}

/** Distinct outcomes to test. */
function sampleOf(counts: readonly number[], limit: number, prng: Prng): number[][] {
  const newest = counts.map((count) => count - 1);
  const singles = counts.map((_, one) => counts.map((count, at) => (at === one ? count - 1 : 0)));
  const gaps = counts.map((_, one) => counts.map((count, at) => (at === one ? 0 : count - 1)));
  const chosen = [counts.map(() => 0), newest];
  // The first and the last choice are the most likely to be special: a header, or the end of a batch.
  const rest = prng.shuffled([...singles.slice(1, -1), ...gaps.slice(1, -1)]);
  chosen.push(...[singles[0], singles.at(-1), gaps[0], gaps.at(-1)].filter((outcomes) => outcomes !== undefined));
  chosen.push(...rest.slice(0, Math.floor(limit / 2)));
  const seen = new Map<string, number[]>();
  for (const outcomes of chosen) if (seen.size < limit) seen.set(nameOf(outcomes), outcomes);
  for (let tries = 0; seen.size < limit && tries < 4 * limit; tries++) {
    const outcomes = counts.map((count) => prng.integer(0, count));
    seen.set(nameOf(outcomes), outcomes);
  }
  return [...seen.values()];
}

function crashed(files: MemoryFiles, outcomes: readonly number[]): Remains {
  return { survival: nameOf(outcomes), files: files.fork(replay(outcomes).survival) };
}

function nameOf(outcomes: readonly number[]): SurvivalName {
  return outcomes.every((outcome) => outcome === 0) ? 'none' : outcomes.join(',');
}
