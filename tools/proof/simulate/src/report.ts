import { replayArguments, type SimulateResult, type SimulationResult, storyText } from '@flotilla/simulator';

const MS_PER_HOUR = 3_600_000;

/** A summary of the runs in one row: seeds, simulated hours, faults by kind, operations, expired keys, violations. */
export function row(result: SimulateResult): string {
  const faults = byKind(result.counts).map(([kind, count]) => `${kind} ${count}`);
  const { keys, afterLeaderChange, afterSplit } = result.expired;
  return [
    `seeds ${result.seeds}`,
    `simulated hours ${hours(result)}`,
    `faults ${faults.length === 0 ? 'none' : faults.join(', ')}`,
    `operations ${result.operations}`,
    ...(keys === 0
      ? []
      : [`expired keys ${keys}, ${afterLeaderChange} after a leader change, ${afterSplit} after a split`]),
    `violations ${result.violations.length}`,
  ].join(' | ');
}

/** The story of a violation and the command that replays it. `flags` are the command-line options that change plans. */
export function violationText(result: SimulationResult, flags: string): string {
  return `${storyText(result)}\nreplay: npm run simulate -- ${replayArguments(result)}${flags}\n`;
}

/** How often each kind of fault took effect, as a Markdown table. */
export function faultTable({ counts }: SimulateResult): string {
  const rows = byKind(counts).map(([kind, count]) => `| ${kind} | ${count} |`);
  return ['| Fault | Times |', '| --- | ---: |', ...rows].join('\n');
}

/** After this many runs every kind of fault has been planned often. A kind that never took effect must be broken. */
const RUNS_ENOUGH = 100;

/**
 * Prints the totals after `heading`, and returns the exit code. A kind of fault that never took effect is a failure if
 * it was requested by name, or if it was planned and there were enough runs.
 */
export function printTotals(result: SimulateResult, named: readonly string[] = [], heading = ''): number {
  const planned = result.seeds >= RUNS_ENOUGH ? result.neverInjected : [];
  const missed = new Set([...planned, ...named.filter((kind) => !result.counts.has(kind))]);
  for (const kind of missed) process.stdout.write(`fault ${kind} was planned but never took effect\n`);
  process.stdout.write(`${heading}${result.violations.map(violationLine).join('')}${row(result)}\n`);
  return result.violations.length === 0 && missed.size === 0 ? 0 : 1;
}

/** The story stands far above, and the log of a CI run is often cut to its end. */
function violationLine({ plan, violation }: SimulationResult): string {
  return `seed ${plan.seed} violated ${violation?.invariant}: ${violation?.message.split('\n', 1)[0]}\n`;
}

function hours({ virtualMs }: SimulateResult): string {
  return (virtualMs / MS_PER_HOUR).toFixed(2);
}

function byKind(counts: ReadonlyMap<string, number>): [string, number][] {
  return [...counts].sort(([a], [b]) => (a < b ? -1 : a > b ? 1 : 0));
}
