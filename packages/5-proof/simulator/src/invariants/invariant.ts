import type { TraceKind } from '@flotilla/raft-core';
import type { Observation, ObservationKind } from '../observation/observation.js';
import type { ObservedCluster } from '../observation/observed-cluster.js';

/** A rule that must always hold. Each run creates its own instance. */
export interface Invariant {
  /** The name in kebab-case, such as `election-safety`. */
  readonly name: string;
  /**
   * The kinds of observation and trace event that `observe` needs (default: all). Filtering matters, because
   * observations dominate the run time.
   */
  readonly hears?: readonly (ObservationKind | TraceKind)[];
  /** Called after each observation, once `cluster` includes it. @throws {InvariantViolation} */
  observe?(observation: Observation, cluster: ObservedCluster): void;
  /** A full check, run periodically and at the end. @throws {InvariantViolation} */
  check?(cluster: ObservedCluster): void;
  /**
   * Called once the cluster has settled. `core` names the computers that are up and connected, which have a majority of
   * every group.
   * @throws {InvariantViolation}
   */
  settled?(cluster: ObservedCluster, core: readonly string[]): void;
}

/** Thrown when an invariant is violated. */
export class InvariantViolation extends Error {
  override readonly name = 'InvariantViolation';
  readonly invariant: string;

  constructor(invariant: string, message: string) {
    super(`${invariant}: ${message}`);
    this.invariant = invariant;
  }
}

/** @throws {InvariantViolation} always */
export function violated(invariant: string, message: string): never {
  throw new InvariantViolation(invariant, message);
}
