import type { TraceKind } from '@flotilla/raft-core';
import type { Observation, ObservationKind, Observer } from '../observation/observation.js';
import type { ObservedCluster } from '../observation/observed-cluster.js';
import type { Invariant } from './invariant.js';

/** Dispatches each observation to the invariants that subscribe to it. */
export class InvariantSet implements Observer {
  readonly cluster: ObservedCluster;
  readonly #invariants: readonly Invariant[];
  readonly #byKind = new Map<ObservationKind | TraceKind, readonly Invariant[]>();
  /** The invariants that subscribe to all observations. */
  readonly #always: readonly Invariant[];

  constructor(invariants: readonly Invariant[], cluster: ObservedCluster) {
    this.cluster = cluster;
    this.#invariants = invariants;
    this.#always = invariants.filter(({ hears }) => hears === undefined);
    for (const kind of new Set(invariants.flatMap(({ hears }) => hears ?? []))) {
      this.#byKind.set(kind, [...invariants.filter(({ hears }) => hears?.includes(kind)), ...this.#always]);
    }
  }

  /** Updates the observed cluster, then calls each subscribed invariant. @throws {InvariantViolation} */
  observe(observation: Observation): void {
    this.cluster.observe(observation);
    const kind = observation.kind === 'trace' ? observation.event.kind : observation.kind;
    for (const invariant of this.#byKind.get(kind) ?? this.#always) invariant.observe?.(observation, this.cluster);
  }

  /** Runs all full checks. @throws {InvariantViolation} */
  check(): void {
    for (const invariant of this.#invariants) invariant.check?.(this.cluster);
  }

  /** Runs the checks of a settled cluster. @throws {InvariantViolation} */
  settled(core: readonly string[]): void {
    for (const invariant of this.#invariants) invariant.settled?.(this.cluster, core);
  }
}
