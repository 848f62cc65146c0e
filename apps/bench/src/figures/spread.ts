import type { Spread } from './table.js';

/** The median, the lowest and the highest of the numbers. Null if there are none, or if one is NaN. */
export function spreadOf(numbers: readonly number[]): Spread | null {
  const sorted = numbers.toSorted((a, b) => a - b);
  const at = (index: number): number => sorted[index] ?? Number.NaN;
  if (sorted.length === 0 || sorted.some(Number.isNaN)) return null;
  const middle = (sorted.length - 1) / 2;
  const median = (at(Math.floor(middle)) + at(Math.ceil(middle))) / 2;
  return { median, lowest: at(0), highest: at(sorted.length - 1) };
}

/** The spread of the ratios of runs that took turns. Null if the other side was not measured. */
export function ratioOf(ours: readonly number[], theirs: readonly number[]): Spread | null {
  return spreadOf(ours.map((our, turn) => our / (theirs[turn] ?? Number.NaN)));
}

/** One field of each run. */
export function fieldOf<Field extends string>(runs: readonly Record<NoInfer<Field>, number>[], field: Field): number[] {
  return runs.map((run) => run[field]);
}
