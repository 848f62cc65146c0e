import type { Prng } from '@flotilla/runtime/virtual';
import type { SimulatedCluster } from '../world/simulated-cluster.js';
import type { FaultAction } from './fault-action.js';

/** What is known of a run when its faults are drawn. */
export interface FaultScope {
  /** Machines that exist from the start, such as `n1`, `n2`, `n3`. */
  readonly nodes: readonly string[];
  /** Groups, 0 included. */
  readonly groups: number;
  /** Duration of the faults, in virtual ms. */
  readonly durationMs: number;
}

/** What a fault strikes. */
export type FaultFamily = 'network' | 'disk' | 'clock' | 'process' | 'membership' | 'snapshot' | 'overload';

/** One kind of fault. It is stateless: anything needed to heal it is stored with the cluster. */
export interface Fault {
  /** Kebab-case, such as `one-way-cut`. Counts, stories and plans name it so. */
  readonly kind: string;
  readonly family: FaultFamily;
  /** Mean time between occurrences when this kind is active, in virtual ms. */
  readonly everyMs: number;
  /** Draws one occurrence; `number` and `atMs` are filled in by the plan. */
  draw(scope: FaultScope, prng: Prng): Omit<FaultAction, 'number' | 'atMs' | 'kind'>;
  /**
   * Injects the fault, or does nothing if that is impossible now. Call `cluster.injected(kind)` once per action, when
   * it first has an effect: a failing sync that is never called does not count.
   */
  inject(cluster: SimulatedCluster, action: FaultAction): void | Promise<void>;
  /** Undoes it, after `durationMs` or when all faults stop. Idempotent. */
  heal?(cluster: SimulatedCluster, action: FaultAction): void | Promise<void>;
}
