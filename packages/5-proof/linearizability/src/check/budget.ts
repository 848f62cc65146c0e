/**
 * Limits for a check, for all partitions together. If one is reached, the verdict is `unknown`, unless a partition was
 * refuted.
 */
export interface Budget {
  /** Steps of the model (default: unlimited). */
  readonly steps?: number;
  /**
   * Configurations in memory at the same time, about 30 bytes each, or more if hundreds of operations are pending at
   * once (default 4,000,000).
   */
  readonly configurations?: number;
  /** Milliseconds by the clock in the options (default: unlimited). */
  readonly milliseconds?: number;
}

/** Options for a check. */
export interface CheckOptions {
  readonly budget?: Budget;
  /** A monotonic clock in milliseconds, such as `() => performance.now()`. Required for a budget of milliseconds. */
  readonly now?: () => number;
  /** Whether to check the other partitions after one was refuted (default `stop`). */
  readonly afterRefutation?: 'stop' | 'continue';
}

/** An invalid budget: not positive, or in milliseconds without a clock. */
export class UnusableBudget extends Error {
  override readonly name = 'UnusableBudget';
}

const CONFIGURATIONS = 4_000_000;

/** A budget with all defaults filled in. */
export interface Limits {
  readonly steps: number;
  readonly configurations: number;
  readonly isTimeOver: () => boolean;
}

/** @throws {UnusableBudget} */
export function limitsOf({ budget = {}, now }: CheckOptions): Limits {
  for (const [name, value] of Object.entries(budget)) {
    if (typeof value !== 'number' || !(value > 0))
      throw new UnusableBudget(`the budget for ${name} must be a positive number, got ${value}`);
  }
  const { steps = Number.POSITIVE_INFINITY, configurations = CONFIGURATIONS, milliseconds } = budget;
  if (milliseconds === undefined) return { steps, configurations, isTimeOver: () => false };
  if (now === undefined) throw new UnusableBudget('a budget in milliseconds needs a clock (options.now)');
  const end = now() + milliseconds;
  return { steps, configurations, isTimeOver: () => now() >= end };
}
