import type { GroupLoad } from '@flotilla/cluster';
import type { Observation, ObservationKind } from '../observation/observation.js';
import type { ObservedCluster } from '../observation/observed-cluster.js';
import type { ObservedMachine } from '../observation/observed-state.js';
import { type Invariant, violated } from './invariant.js';

/** Limits on a replica's queues and log. */
export interface QueueBounds {
  /** Pending proposals (default 16,384, the limit of a node). */
  readonly proposalsMax?: number;
  /** Pending reads (default 65,536). */
  readonly readsMax?: number;
  /** Maximum entries in a settled log (default: unchecked). */
  readonly logEntriesMax?: number;
}

/**
 * Queues stay within their limits, the in-memory log is compacted with the stored one, and no request is left pending
 * at rest.
 */
export class BoundedQueues implements Invariant {
  readonly name = 'bounded-queues';
  readonly hears: readonly ObservationKind[] = ['polled'];
  readonly #proposalsMax: number;
  readonly #readsMax: number;
  readonly #logEntriesMax: number;

  constructor({ proposalsMax = 16_384, readsMax = 65_536, logEntriesMax = Infinity }: QueueBounds = {}) {
    this.#proposalsMax = proposalsMax;
    this.#readsMax = readsMax;
    this.#logEntriesMax = logEntriesMax;
  }

  observe(observation: Observation, { machine }: ObservedCluster): void {
    if (observation.kind !== 'polled' || machine === undefined) return;
    const { loads, status } = observation.figures;
    // A failed node stops in the middle of a turn, so a core may have taken a snapshot that its log never learns of.
    if (status.lifecycle === 'failed') return;
    for (const load of loads) this.#checkLoad(machine, load);
  }

  #checkLoad(machine: ObservedMachine, { group, proposals, reads, logEntries }: GroupLoad): void {
    const where = `group ${group} on ${machine.name}`;
    if (proposals > this.#proposalsMax) violated(this.name, `${proposals} proposals wait in ${where}`);
    if (reads > this.#readsMax) violated(this.name, `${reads} reads wait in ${where}`);
    const replica = machine.replicas.get(group);
    const known = replica?.log.entries.length ?? 0;
    if (replica?.isStarted === true && replica.stopped === undefined && logEntries > known) {
      violated(
        this.name,
        `${where} holds ${logEntries} entries in memory, and its log has ${known} since it was compacted`,
      );
    }
  }

  settled(cluster: ObservedCluster, core: readonly string[]): void {
    // Requests may stay pending while a part of the cluster is still broken.
    if ([...cluster.machines.values()].some(({ isUp, name }) => isUp && !core.includes(name))) return;
    for (const name of core) {
      for (const { group, proposals, reads, logEntries } of cluster.machines.get(name)?.figures?.loads ?? []) {
        if (proposals + reads > 0) {
          violated(this.name, `at rest ${proposals} proposals and ${reads} reads wait in group ${group} on ${name}`);
        }
        if (logEntries > this.#logEntriesMax) {
          violated(
            this.name,
            `at rest the log of group ${group} on ${name} holds ${logEntries} entries; the limit is ${this.#logEntriesMax}`,
          );
        }
      }
    }
  }
}
