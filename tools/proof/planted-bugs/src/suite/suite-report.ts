/** A task for the suite. */
export interface SuiteTask {
  /** First seed of the random runs. */
  readonly fromSeed: number;
  /** Maximum number of random runs; 0 for none. */
  readonly seeds: number;
  /** No random run starts after this much processor time (ms). Default: no limit. */
  readonly budgetMs?: number;
  /** Kinds of fault to use, all at once. If empty, each run chooses some at random. */
  readonly focus: readonly string[];
  /** Names of scenarios to run after the random runs. */
  readonly scenarios: readonly string[];
}

/** The output of the suite: one line of JSON per report. It stops at the first finding. */
export type SuiteReport =
  /** A random run or a scenario has started. */
  | { readonly kind: 'begun'; readonly part: string; readonly seed: number; readonly seeds: number }
  /** An invariant was violated. */
  | {
      readonly kind: 'found';
      /** `random`, `focused`, or the name of a scenario. */
      readonly part: string;
      /** The invariant. */
      readonly by: string;
      readonly seed: number;
      /** Number of random runs so far, including this one. */
      readonly seeds: number;
      /** Processor time so far (ms). */
      readonly cpuMs: number;
      readonly message: string;
    }
  /** The task is complete or its time is over, without findings. */
  | { readonly kind: 'clean'; readonly part: string; readonly seeds: number; readonly cpuMs: number };
