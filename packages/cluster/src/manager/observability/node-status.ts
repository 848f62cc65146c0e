import type { GroupReport as WireGroupReport, NodeReport, PeerReport } from '@flotilla/wire';
import type { RoleName } from '../../host/group/group-status.js';
import type { LifecyclePhase } from '../lifecycle/lifecycle-state.js';

export type { PeerReport };

/** One group as this node sees it. */
export interface GroupReport extends WireGroupReport {
  readonly role: RoleName;
}

/** The status of this node as plain JSON data. Works without a leader. */
export interface NodeStatus extends NodeReport {
  readonly lifecycle: LifecyclePhase;
  readonly groups: readonly GroupReport[];
}

/** One named check of readiness, for `/readyz?verbose`. */
export interface ReadinessCheck {
  readonly name: 'lifecycle' | 'storage' | 'metadata' | 'leaders' | 'groups' | 'memory' | 'folder' | 'cluster';
  readonly ok: boolean;
  /** It is well enough to serve, and needs a person's attention. */
  readonly warning?: boolean;
  /** The finding, whether or not the check passed. */
  readonly detail: string;
}
