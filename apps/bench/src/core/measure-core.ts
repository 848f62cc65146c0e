import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { CoreGroup } from './core-group.js';
import { TURNS_BETWEEN_CHECKS, WARM_UP_SECONDS, type CoreShape } from './core-shape.js';

/**
 * Entries that a group commits and applies per second of CPU time of this process, including all threads, for each run.
 */
export function measureCore(shape: CoreShape): readonly number[] {
  const groups = Array.from({ length: shape.groups }, () => new CoreGroup());
  const collect = garbageCollector();
  const rates: number[] = [];
  for (let run = 0; run < shape.runs; run++) {
    drive(groups, shape, WARM_UP_SECONDS);
    collect();
    const before = appliedBy(groups);
    const used = drive(groups, shape, shape.seconds);
    rates.push((appliedBy(groups) - before) / used);
    if (!groups.every(({ hasConverged }) => hasConverged))
      throw new Error('the nodes have not applied the same entries');
  }
  return rates;
}

/**
 * Runs turns for this many seconds of CPU time. Other load on the computer prolongs the run, but does not change the
 * result.
 */
function drive(groups: readonly CoreGroup[], { batch, mode, payload }: CoreShape, seconds: number): number {
  const start = process.cpuUsage();
  for (let turn = 0; ; turn++) {
    groups[turn % groups.length]?.turn(batch, mode, payload);
    if (turn % TURNS_BETWEEN_CHECKS !== TURNS_BETWEEN_CHECKS - 1) continue;
    const { user, system } = process.cpuUsage(start);
    const used = (user + system) / 1e6;
    if (used >= seconds) return used;
  }
}

function appliedBy(groups: readonly CoreGroup[]): number {
  return groups.reduce((sum, { applied }) => sum + applied, 0);
}

function garbageCollector(): () => void {
  setFlagsFromString('--expose-gc');
  const collect: unknown = runInNewContext('gc');
  return () => {
    if (typeof collect === 'function') collect();
  };
}
