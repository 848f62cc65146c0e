import type { Prng } from '@flotilla/runtime/virtual';
import type { Fault, FaultAction, FaultScope } from './fault.js';

export interface DrawFaultsOptions {
  /** Kinds to draw from. */
  readonly faults: readonly Fault[];
  /** Activates a random subset of the kinds (the default), or all of them. */
  readonly inPlay?: 'some' | 'all';
  /** Leaves out clock faults, for runs with lease reads. */
  readonly trustedClocks?: boolean;
}

/** Share of the fault kinds that are active in a run. */
const SHARES = [0.08, 0.2, 0.4, 0.7];
/** Multipliers of a fault's usual rate. */
const RATES = [0.3, 1, 3];
/** Limit on the average number of simultaneous faults. With more, nothing is served and so nothing is tested. */
const ACTIVE_MAX = [1, 2, 4];
/** Minimum duration of a lasting fault, in virtual ms. */
const LASTS_MIN_MS = 50;
/** Limit on actions per virtual minute, so that clients still make progress. */
const ACTIONS_PER_MINUTE_MAX = 240;

/**
 * Draws the faults of a run by swarm testing: a random subset of kinds, each at a random rate. A bug that one kind
 * hides shows up in a run without that kind.
 *
 * Each kind has its own random stream. Adding a kind only renumbers the other actions, unless the limits drop or
 * shorten some.
 */
export function drawFaults(
  scope: FaultScope,
  prng: Prng,
  { faults, inPlay = 'some', trustedClocks = false }: DrawFaultsOptions,
): FaultAction[] {
  const share = inPlay === 'all' ? 1 : prng.fork('share').pick(SHARES);
  const pace = prng.fork('pace').pick(RATES);
  const drawn: Omit<FaultAction, 'number'>[] = [];
  for (const fault of faults) {
    const own = prng.fork(fault.kind);
    if (!own.chance(share) || (trustedClocks && fault.family === 'clock')) continue;
    const gapMs = fault.everyMs / (pace * own.pick(RATES));
    // Even a rare kind occurs at least once.
    const times = timesOf(scope.durationMs, gapMs, own);
    for (const atMs of times) drawn.push({ atMs, kind: fault.kind, ...fault.draw(scope, own) });
  }
  const most = Math.max(faults.length, Math.floor((scope.durationMs / 60_000) * ACTIONS_PER_MINUTE_MAX));
  const kept = drawn.length <= most ? drawn : prng.fork('kept').shuffled(drawn).slice(0, most);
  return bounded(kept, prng.fork('in force').pick(ACTIVE_MAX) * scope.durationMs)
    .sort((a, b) => a.atMs - b.atMs || (a.kind < b.kind ? -1 : a.kind > b.kind ? 1 : 0))
    .map((action, number) => ({ number, ...action }));
}

/** At least one time, with random gaps of `gapMs` on average. */
function timesOf(durationMs: number, gapMs: number, prng: Prng): number[] {
  const times: number[] = [];
  for (let at = 2 * gapMs * prng.float(); at < durationMs; at += 2 * gapMs * prng.float()) times.push(Math.floor(at));
  return times.length > 0 ? times : [prng.integer(0, Math.max(1, Math.floor(durationMs)))];
}

/** Shortens the actions if their durations add up to more than `totalMs`. */
function bounded(actions: readonly Omit<FaultAction, 'number'>[], totalMs: number): Omit<FaultAction, 'number'>[] {
  const factor = totalMs / actions.reduce((sum, { durationMs }) => sum + durationMs, 0);
  if (!(factor < 1)) return [...actions];
  return actions.map((action) => ({
    ...action,
    durationMs: action.durationMs === 0 ? 0 : Math.max(LASTS_MIN_MS, Math.floor(action.durationMs * factor)),
  }));
}
