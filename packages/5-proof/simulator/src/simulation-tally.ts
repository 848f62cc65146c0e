import type { SimulationResult } from './simulation.js';
import type { ExpiryCounts } from './subjects/subject.js';

/** The totals of many runs. */
export interface SimulateResult {
  /** The number of runs. */
  readonly seeds: number;
  /** Virtual ms of all runs. */
  readonly virtualMs: number;
  readonly operations: number;
  /** The number of histories that the checker could not decide within its budget. */
  readonly undecided: number;
  /** How often each kind of fault took effect. */
  readonly counts: ReadonlyMap<string, number>;
  readonly expired: ExpiryCounts;
  /** Kinds of fault that were planned but never took effect. */
  readonly neverInjected: readonly string[];
  /** The failed runs, each minimised and with its story. */
  readonly violations: readonly SimulationResult[];
}

/** Adds up the results of runs, which may come from several processes. */
export class SimulationTally {
  #seeds = 0;
  #virtualMs = 0;
  #operations = 0;
  #undecided = 0;
  readonly #planned = new Set<string>();
  readonly #counts = new Map<string, number>();
  readonly #expired = { keys: 0, afterLeaderChange: 0, afterSplit: 0 };
  readonly #violations: SimulationResult[] = [];

  add(run: SimulationResult): void {
    this.#seeds += 1;
    this.#virtualMs += run.virtualMs;
    this.#operations += run.operations;
    this.#undecided += run.undecided;
    for (const { kind } of run.plan.actions) this.#planned.add(kind);
    for (const [kind, count] of run.counts) this.#counts.set(kind, (this.#counts.get(kind) ?? 0) + count);
    for (const name of ['keys', 'afterLeaderChange', 'afterSplit'] as const)
      this.#expired[name] += run.expired?.[name] ?? 0;
    if (run.violation !== undefined) this.#violations.push(run);
  }

  /** The sums so far. */
  result(): SimulateResult {
    return {
      seeds: this.#seeds,
      virtualMs: this.#virtualMs,
      operations: this.#operations,
      undecided: this.#undecided,
      counts: this.#counts,
      expired: { ...this.#expired },
      neverInjected: [...this.#planned].filter((kind) => !this.#counts.has(kind)),
      violations: this.#violations,
    };
  }
}
