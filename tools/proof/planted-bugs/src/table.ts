import type { HuntResult } from './hunt.js';
import type { PlantedBug } from './planted-bug.js';

/** A bug and the result of the search. */
export interface BugResult {
  readonly bug: PlantedBug;
  readonly result: HuntResult;
}

const COLUMNS = [
  { title: 'bug', width: 46 },
  { title: 'area', width: 20 },
  { title: 'found by', width: 46 },
  { title: 'seeds', width: 5 },
  { title: 'seconds', width: 7 },
] as const;

export function tableHead(): string {
  return row(COLUMNS.map(({ title }) => title));
}

/** The row of a bug, and below it what went wrong. */
export function tableRow({ bug, result }: BugResult): string {
  const found = result.kind === 'found' ? foundBy(result) : result.kind === 'clean' ? 'MISSED' : 'NO VERDICT';
  return [
    row([bug.name, bug.area, found, String(result.seeds), result.seconds.toFixed(1)]),
    ...(result.kind === 'clean' && bug.scenario !== undefined
      ? [`    its scenario ${bug.scenario} no longer shows it`]
      : []),
    ...(result.kind === 'stopped' ? [`    ${result.message}`] : []),
  ].join('\n');
}

/** The summary. */
export function tableEnd(results: readonly BugResult[]): string {
  const count = (kind: HuntResult['kind']): number => results.filter(({ result }) => result.kind === kind).length;
  return [
    `${count('found')} found`,
    `${count('clean')} missed`,
    ...(count('stopped') === 0 ? [] : [`${count('stopped')} without a verdict`]),
  ].join(', ');
}

export function passes({ result }: BugResult): boolean {
  return result.kind === 'found';
}

function foundBy({ part, by }: HuntResult & { readonly kind: 'found' }): string {
  if (part === 'random') return by;
  if (part === 'crash-points') return `crash points (${by})`;
  return part === 'focused' ? `${by} (focused)` : `${by} (scenario ${part})`;
}

function row(cells: readonly string[]): string {
  return cells
    .map((cell, at) => cell.padEnd(COLUMNS[at]?.width ?? 0))
    .join('  ')
    .trimEnd();
}
