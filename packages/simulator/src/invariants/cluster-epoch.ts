import type { Observation, ObservationKind } from '../observation/observation.js';
import type { ObservedCluster } from '../observation/observed-cluster.js';
import { type Invariant, violated } from './invariant.js';

/**
 * Each leadership of group 0 has its own cluster epoch, and a node's epoch never decreases while it runs. An unsaved
 * epoch may be lost in a crash.
 */
export class ClusterEpoch implements Invariant {
  readonly name = 'cluster-epoch';
  readonly hears: readonly ObservationKind[] = ['cluster-event', 'polled', 'node-started'];
  /** The process that acquired each epoch. */
  readonly #acquired = new Map<number, string>();
  readonly #epochs = new Map<string, number>();

  observe(observation: Observation, _cluster: ObservedCluster): void {
    switch (observation.kind) {
      case 'cluster-event': {
        const { node, life, event } = observation;
        if (event.name === 'epoch.bumped') this.#checkUnique(event.epoch, `life ${life} of ${node}`);
        return;
      }
      case 'polled': {
        const { node, figures } = observation;
        const { epoch } = figures.status;
        const before = this.#epochs.get(node) ?? 0;
        if (epoch < before) violated(this.name, `the epoch that ${node} has seen fell from ${before} to ${epoch}`);
        this.#epochs.set(node, epoch);
        return;
      }
      case 'node-started':
        this.#epochs.delete(observation.node);
        return;
      default:
    }
  }

  #checkUnique(epoch: number, who: string): void {
    const other = this.#acquired.get(epoch);
    if (other !== undefined && other !== who) violated(this.name, `${who} acquired epoch ${epoch}, which ${other} had`);
    this.#acquired.set(epoch, who);
  }
}
