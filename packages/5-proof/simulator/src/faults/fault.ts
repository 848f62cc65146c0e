import type { Prng } from '@flotilla/runtime/virtual';
import type { SimulatedCluster } from '../world/simulated-cluster.js';

/** The shape of a run, for drawing its faults. */
export interface FaultScope {
  /** Computers that exist from the start, such as `n1`, `n2`, `n3`. */
  readonly nodes: readonly string[];
  /** The number of groups, including group 0. */
  readonly groups: number;
  /** Duration of the faults, in virtual ms. */
  readonly durationMs: number;
}

/**
 * One fault of a plan. It is plain data drawn before the run, so any subset of the actions can be replayed. `amount`
 * and `choice` are its parameters, and `target` is resolved when it is injected.
 */
export interface FaultAction {
  /** Zero-based position in the plan. Stories refer to it. */
  readonly number: number;
  /** Virtual ms since the faults began. */
  readonly atMs: number;
  readonly kind: string;
  readonly target: FaultTarget;
  /** Time until the fault is healed, in virtual ms. 0 if there is nothing to heal. */
  readonly durationMs: number;
  /** The fault's magnitude, in a unit that depends on the kind. 0 if unused. */
  readonly amount: number;
  /** A random number in [0, 1), drawn in advance so that dropping other actions does not change it. */
  readonly choice: number;
}

/** The target of a fault. Names such as `n1` are computers. `leader` is the group's leader at the time of injection. */
export type FaultTarget =
  | { readonly kind: 'node'; readonly node: string }
  | { readonly kind: 'leader'; readonly group: number }
  | { readonly kind: 'link'; readonly from: string; readonly to: string }
  | { readonly kind: 'split'; readonly sides: readonly (readonly string[])[] }
  | { readonly kind: 'cluster' };

/** The part of the system that a fault affects. */
export type FaultFamily = 'network' | 'disk' | 'clock' | 'process' | 'membership' | 'snapshot' | 'overload';

/** One kind of fault. It is stateless: anything needed to heal it is stored with the cluster. */
export interface Fault {
  /** The name in counts, stories and plans, such as `one-way-cut`. */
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
  /** Heals the fault, after `durationMs` or when all faults end. Must be idempotent. */
  heal?(cluster: SimulatedCluster, action: FaultAction): void | Promise<void>;
}
