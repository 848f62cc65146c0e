import { groupOfVshard, vshardOfKey } from '@flotilla/routing';
import { headOfTenant } from '@flotilla/tenants/internal';
import type { SimulatedCluster } from '../world/simulated-cluster.js';
import type { TenantProcess } from './tenant-process.js';

/** Undefined while no node is ready. */
export function groupOfTenant(cluster: SimulatedCluster, key: string): number | undefined {
  const routing = cluster.readyNode()?.routing();
  return routing && groupOfVshard(routing, vshardOfKey(headOfTenant(key)));
}

/** The files of a tenant on each computer that is up, and has a replica of its group. */
export function copiesOf(
  cluster: SimulatedCluster,
  processes: ReadonlyMap<string, TenantProcess>,
  key: string,
): { readonly name: string; readonly files: readonly Uint8Array[] }[] {
  const group = groupOfTenant(cluster, key) ?? 0;
  return [...processes].flatMap(([name, process]) => {
    const files = cluster.nodes.get(name)?.isUp === true ? process.filesOf(group, key) : undefined;
    return files === undefined ? [] : { name, files };
  });
}
