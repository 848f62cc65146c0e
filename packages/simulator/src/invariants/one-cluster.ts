import type { Observation, ObservationKind } from '../observation/observation.js';
import type { ObservedCluster } from '../observation/observed-cluster.js';
import { type Invariant, violated } from './invariant.js';

/**
 * One list of seeds never leads to two clusters: a cluster is founded once, all nodes belong to it, and node ids are
 * unique.
 */
export class OneCluster implements Invariant {
  readonly name = 'one-cluster';
  readonly hears: readonly ObservationKind[] = ['polled', 'cluster-event'];
  #cluster: { readonly id: string; readonly node: string } | undefined;
  /** The machine of each node id. */
  readonly #machines = new Map<number, string>();

  observe(observation: Observation, _cluster: ObservedCluster): void {
    if (observation.kind === 'cluster-event' && observation.event.name === 'founding.founded') {
      this.#checkCluster(observation.node, observation.event.clusterId);
    }
    if (observation.kind !== 'polled') return;
    const { node, figures } = observation;
    const { clusterId, id } = figures.status;
    if (clusterId === null) return;
    this.#checkCluster(node, clusterId);
    const other = this.#machines.get(id);
    if (id !== 0 && other !== undefined && other !== node) {
      violated(this.name, `${node} and ${other} are both node ${id}; an id is never given twice`);
    }
    this.#machines.set(id, node);
  }

  #checkCluster(node: string, clusterId: string): void {
    this.#cluster ??= { id: clusterId, node };
    const { id, node: other } = this.#cluster;
    if (id !== clusterId) violated(this.name, `${node} belongs to cluster ${clusterId}, and ${other} to ${id}`);
  }
}
