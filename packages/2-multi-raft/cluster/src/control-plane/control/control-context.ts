import type { Runtime } from '@flotilla/runtime';
import type { HostedGroups } from '../../host/group-set/hosted-groups.js';
import type { CheckedClusterConfig } from '../config/cluster-config.js';
import type { ClusterEventListener } from '../events/cluster-event.js';
import type { MetadataView } from '../metadata/metadata-view.js';
import type { MetadataAuthority } from './metadata-group.js';
import type { Peers } from './peers.js';
import type { LeaderFinder } from './through-leader.js';

/** The dependencies that the steps of the reconcile loop share. */
export interface ControlContext {
  readonly runtime: Runtime;
  readonly config: CheckedClusterConfig;
  readonly view: MetadataView;
  /** The wanted state, and proposals that change it. */
  readonly metadata: MetadataAuthority;
  /** The other members and their liveness. */
  readonly peers: Peers;
  /** The local replicas. */
  readonly groups: HostedGroups;
  readonly leaders: LeaderFinder;
  readonly onEvent: ClusterEventListener;
  /** Aborts when this node stops. */
  readonly stopping: AbortSignal;
}
