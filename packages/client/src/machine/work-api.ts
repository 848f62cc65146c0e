import type { OutboxItem } from '@flotilla/machine-format';
import type { ListInstancesOptions } from './instances-api.js';

/** An effect or a message, with the instance that ordered it. That may have been removed since. */
export interface WorkItem extends OutboxItem {
  readonly machine: string;
  readonly key: string | undefined;
  /**
   * - `waiting`: it is queued, runs, or pauses between attempts.
   * - `parked`: the members that ran the effect kept dying, so it waits for an operator.
   * - `failed`: it has failed for good, and no command was told. It can be retried.
   * - `handled`: it has failed for good, and its `failed` command was told. It cannot be retried.
   */
  readonly state: 'waiting' | 'parked' | 'failed' | 'handled';
}

/** Options for `listWork`. */
export interface ListWorkOptions extends ListInstancesOptions {
  /** Default: all but `handled`, which reads the keys of all instances, and finds the last 10 failures of each. */
  readonly state?: WorkItem['state'];
}
