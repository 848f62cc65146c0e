import type { Observation } from '@flotilla/simulator';
import type { PortLike } from '@flotilla/transport-message-port';

/** A message from the page to a node's worker. */
export type NodeRequest =
  /** Sent once, first: the identity of the node and its port to the hub. */
  | {
      readonly kind: 'start';
      readonly name: string;
      /** Name of its database. */
      readonly database: string;
      /** Names of the nodes that it looks for a cluster at. */
      readonly seeds: readonly string[];
      /** The cluster exists: the node joins it, and founds none. */
      readonly existingCluster: boolean;
      /** Data groups of a cluster that it founds. */
      readonly numGroups: number;
      readonly port: PortLike;
    }
  /** From now on nothing passes between this node and these, and between it and all others everything does. */
  | { readonly kind: 'cut'; readonly peers: readonly string[] };

/** A message from a node's worker to the page. */
export type NodeReport =
  | { readonly kind: 'observed'; readonly observation: Observation }
  /** The node serves. */
  | { readonly kind: 'ready'; readonly nodeId: number }
  /** The node's view of the cluster: the group of each vShard, and the name of each node by its id. */
  | {
      readonly kind: 'metadata';
      readonly groups: readonly number[];
      readonly names: ReadonlyMap<number, string>;
    }
  /** The node could not start, or stopped by itself. */
  | { readonly kind: 'failed'; readonly error: string };
