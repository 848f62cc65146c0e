import type { SimulateResult } from '@flotilla/simulator';

/** After this many runs every kind of fault has been planned often. A kind that never took effect must be broken. */
const RUNS_ENOUGH = 100;

/**
 * Kinds of fault that should have taken effect but never did: those planned, if there were enough runs, and all that
 * were requested by name.
 */
export function missedFaults(result: SimulateResult, named: readonly string[] = []): string[] {
  const planned = result.seeds >= RUNS_ENOUGH ? result.neverInjected : [];
  return [...new Set([...planned, ...named.filter((kind) => !result.counts.has(kind))])];
}
