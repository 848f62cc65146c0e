import type { TraceKind } from '@flotilla/raft-core';
import type { Observation, ObservationKind, Observer } from '../observation/observation.js';
import type { ObservedCluster } from '../observation/observed-cluster.js';
import type { Invariant } from './invariant.js';

/** Dispatches each observation to the invariants that subscribe to it. */
export class InvariantSet implements Observer {
  readonly cluster: ObservedCluster;
  readonly #invariants: readonly Invariant[];
  readonly #byKind = new Map<ObservationKind, Invariant[]>();
  readonly #byTrace: Invariant[][] = [];
  /** The invariants that subscribe to all observations. */
  readonly #always: readonly Invariant[];

  constructor(invariants: readonly Invariant[], cluster: ObservedCluster) {
    this.cluster = cluster;
    this.#invariants = invariants;
    this.#always = invariants.filter(({ hears }) => hears === undefined);
    for (const invariant of invariants) for (const kind of invariant.hears ?? []) this.#add(kind, invariant);
  }

  #add(kind: ObservationKind | TraceKind, invariant: Invariant): void {
    if (typeof kind === 'number') {
      (this.#byTrace[kind] ??= []).push(invariant);
      return;
    }
    const known = this.#byKind.get(kind);
    if (known === undefined) this.#byKind.set(kind, [invariant]);
    else known.push(invariant);
  }

  /** Updates the observed cluster, then calls each subscribed invariant. @throws {InvariantViolation} */
  observe(observation: Observation): void {
    this.cluster.observe(observation);
    const hearing =
      observation.kind === 'trace' ? this.#byTrace[observation.event.kind] : this.#byKind.get(observation.kind);
    if (hearing !== undefined) for (const invariant of hearing) invariant.observe?.(observation, this.cluster);
    for (const invariant of this.#always) invariant.observe?.(observation, this.cluster);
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
