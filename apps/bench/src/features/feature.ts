import type { Cluster } from './cluster.js';
import type { Settings } from './member/member.js';

/** One run of a row or of its floor. */
export interface Trial {
  readonly cluster: Cluster;
  readonly size: number;
  /** No other trial has this name, so it serves as a key or a prefix. */
  readonly name: string;
  /** Where the trial may put a file. It is deleted afterwards. */
  readonly path: string;
  /** Takes what must be closed after the measurement. */
  readonly cleanup: AsyncDisposableStack;
}

/** The part of a trial that is timed. It resolves to the number of units that it has done. */
export type Work = () => number | Promise<number>;

/** Something to time. As a floor, it is the cheapest work that is like that of a row. */
export interface Job {
  readonly name: string;
  /** Makes the input, which is not timed. */
  prepare(trial: Trial): Work | Promise<Work>;
}

/** One row of the table. Its name ends with the interface: a member's own call, the client, HTTP or the command. */
export interface Feature extends Job {
  /** What one unit of work is. */
  readonly unit: string;
  /** What the sizes count. */
  readonly input: string;
  readonly sizes: readonly [small: number, large: number];
  /** A limit of Flotilla, which no scale may exceed. */
  readonly sizeMax?: number;
  readonly floor: Job;
  /** The first release that has the feature. */
  readonly since?: string;
  /** Each trial gets a new cluster with these settings, and none warms up. Otherwise the rows share one cluster. */
  readonly ownCluster?: Settings;
}
