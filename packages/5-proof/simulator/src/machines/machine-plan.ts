import { Prng } from '@flotilla/runtime/virtual';
import { FAULTS } from '../faults/faults.js';
import { drawPlan } from '../plan/draw-plan.js';
import type { SimulationPlan } from '../plan/simulation-plan.js';

/** The faults that make a machine replay its log, take and restore snapshots, and get commands twice. */
const MACHINE_FAULTS = [
  'kill',
  'power-cut',
  'restart',
  'symmetric-partition',
  'connection-reset',
  'transfer',
  'snapshot-now',
  'held-back-follower',
  'join',
  'remove',
  'wipe',
];
/** The time between two faults, and the longest that one lasts (virtual ms). */
const GAP_MS = 1_000;
const LASTS_MAX_MS = 1_500;

/**
 * A short, busy run with small logs. Each kind of fault comes once, so that a few seeds cover all, and is short, so
 * that most calls are answered. The `first` kinds begin while the cluster is still healthy.
 */
export function machinePlan(seed: number, first: readonly string[]): SimulationPlan {
  const kinds = [...first, ...new Prng(`${seed}/order`).shuffled(MACHINE_FAULTS)];
  const plan = drawPlan(seed, FAULTS, {
    mode: 'safety',
    nodes: 3,
    faults: kinds,
    faultsMs: (kinds.length + 2) * GAP_MS,
    config: { numGroups: 1, tickMs: 100, heartbeatMs: 100, electionTimeoutMs: 500, compaction: { entries: 10 } },
    workload: { clients: 2, pauseMs: 100 },
  });
  const actions = kinds
    .flatMap((kind) => plan.actions.find((action) => action.kind === kind) ?? [])
    .map((action, number) => ({
      ...action,
      number,
      atMs: (number + 1) * GAP_MS,
      durationMs: Math.min(action.durationMs, LASTS_MAX_MS),
    }));
  return { ...plan, starts: [], actions, drawn: actions.length };
}
