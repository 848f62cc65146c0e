import type { ClusterNode, Peers } from '@flotilla/cluster/internal';
import type { KvGroups } from '@flotilla/kv';
import type { Runtime } from '@flotilla/runtime';
import type { TenantRoute } from '../databases/tenant-route.js';
import type { MemberDeploys } from '../deploys/member-deploys.js';
import type { MachinesByName } from '../named-machines.js';

/** A node that belongs to a cluster, with its stores and machines. */
export interface MemberNode {
  readonly node: ClusterNode;
  readonly peers: Peers;
  readonly runtime: Runtime;
  readonly groups: KvGroups;
  readonly machines: MachinesByName;
  /** Undefined while the member keeps no files. */
  readonly tenants: () => TenantRoute | undefined;
  /** Undefined if the member takes no part in deploys. */
  readonly deploys: () => MemberDeploys | undefined;
}
