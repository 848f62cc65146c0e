import type { FlotillaError } from '@flotilla/errors';
import type { NodeMemory } from '@flotilla/routing';
import type { Runtime } from '@flotilla/runtime';
import type { LogEngine, SnapshotStore } from '@flotilla/storage';
import type { NodeCatalog } from './bootstrap/node-catalog.js';
import type { CheckedClusterConfig } from './config/cluster-config.js';
import type { GroupObserver, GroupTraceSink } from '../host/group/group-observer.js';
import type { PeerLinks } from '../host/peers/peer-links.js';
import type { PeerRequests } from '../host/peers/peer-requests.js';
import type { HeldGroup } from '../host/catalog/host-catalog.js';
import type { ClusterEpoch } from './control/cluster-epoch.js';
import type { MetadataView } from './metadata/metadata-view.js';
import type { ClusterEventListener } from './events/cluster-event.js';
import type { ClientTraffic } from './rebalancer/client-traffic.js';
import type { ReplaceRebalancerParts } from './rebalancer/rebalancer.js';
import type { StateMachine } from '../host/state-machine.js';

/** Options for a `ClusterMember`: what a node has once it belongs to a cluster. */
export interface ClusterMemberOptions {
  readonly runtime: Runtime;
  readonly config: CheckedClusterConfig;
  readonly nodeId: number;
  readonly incarnation: string;
  readonly hostEpoch: number;
  readonly addresses: readonly string[];
  /** Whether `restore` or `recover` wrote this node's storage. */
  readonly isRestored: boolean;
  readonly view: MetadataView;
  readonly epoch: ClusterEpoch;
  readonly links: PeerLinks;
  readonly requests: PeerRequests;
  readonly catalog: NodeCatalog;
  readonly held: readonly HeldGroup[];
  readonly log: LogEngine;
  readonly snapshots: SnapshotStore;
  readonly stateMachine: (group: number) => StateMachine;
  readonly metadataStateMachine: (() => StateMachine) | undefined;
  readonly observers: GroupObserver;
  readonly trace: GroupTraceSink | undefined;
  readonly rebalancerParts: ReplaceRebalancerParts | undefined;
  readonly traffic: ClientTraffic;
  readonly memory: () => NodeMemory | undefined;
  readonly onEvent: ClusterEventListener;
  /**
   * This node serves: group 0 applied something here, or it holds no replica of it. Also called when the cluster
   * changes afterwards.
   */
  readonly ready: () => void;
  /** This node must stop: the cluster removed it, or its disk failed. */
  readonly failed: (error: FlotillaError) => void;
}
