import type { NodeStatus } from '@flotilla/cluster';
import type { Observation, ObservationKind } from '../observation/observation.js';
import type { ObservedCluster } from '../observation/observed-cluster.js';
import { type Invariant, violated } from './invariant.js';

interface Versions {
  readonly index: number;
  readonly topology: number;
  readonly routing: number;
  readonly level: number;
}

/**
 * While a node runs, its index of group 0, topology version, routing version and cluster level never decrease. Nodes at
 * the same index agree on the other three.
 */
export class MetadataVersions implements Invariant {
  readonly name = 'metadata-versions';
  readonly hears: readonly ObservationKind[] = ['polled', 'node-started'];
  readonly #known = new Map<string, Versions>();
  /** By group 0's index. */
  readonly #states = new Map<number, Versions>();

  observe(observation: Observation, _cluster: ObservedCluster): void {
    if (observation.kind === 'node-started') this.#known.delete(observation.node);
    else if (observation.kind === 'polled') this.#check(observation.node, versionsOf(observation.figures.status));
  }

  #check(node: string, now: Versions): void {
    const before = this.#known.get(node);
    this.#known.set(node, now);
    if (
      before !== undefined &&
      (now.index < before.index ||
        now.topology < before.topology ||
        now.routing < before.routing ||
        now.level < before.level)
    ) {
      violated(this.name, `${node} knew ${versionsText(before)}, and now it knows ${versionsText(now)}`);
    }
    if (now.index === 0) return;
    const other = this.#states.get(now.index);
    if (other === undefined) this.#states.set(now.index, now);
    else if (other.topology !== now.topology || other.routing !== now.routing || other.level !== now.level) {
      violated(this.name, `${node} knows ${versionsText(now)}, and elsewhere it was ${versionsText(other)}`);
    }
  }
}

function versionsOf({ metadataIndex, topologyVersion, routingVersion, clusterLevel = 1 }: NodeStatus): Versions {
  return { index: metadataIndex, topology: topologyVersion, routing: routingVersion, level: clusterLevel };
}

function versionsText({ index, topology, routing, level }: Versions): string {
  return `topology ${topology}, routing ${routing} and level ${level} at index ${index}`;
}
