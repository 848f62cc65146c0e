import type { ServerStatus } from '@flotilla/fleet';

/** The clients of one round, and the checks of what they have seen. */
export interface Workload {
  /** The number of operations by outcome, and of the events that the watches received. */
  readonly totals: Readonly<Record<'operations' | 'failed' | 'indeterminate' | 'events', number>>;
  /** `ended` resolves after the clients, `watched` after the watches. */
  start(): Promise<{ readonly ended: Promise<unknown>; readonly watched: Promise<unknown> }>;
  /** Writes much data until the signal aborts. */
  fillLogs(signal: AbortSignal): Promise<void>;
  /** Checks a settled cluster, after the clients have ended. `compared` counts replicas. */
  checkFinalState(
    statuses: readonly ServerStatus[],
  ): Promise<{ readonly problems: readonly string[]; readonly compared: number }>;
  /** Resolves to the problems in what the clients have seen, also if the round was cut short. */
  checkHistory(): Promise<string[]>;
}
