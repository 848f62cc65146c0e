import { equals } from '@flotilla/bytes';
import { groupOfVshard, vshardOfKey } from '@flotilla/routing';
import { delay } from '@flotilla/runtime';
import { headOfTenant } from '@flotilla/tenants/internal';
import type { SimulatedCluster } from '../world/simulated-cluster.js';
import type { TenantProcess } from './tenant-process.js';

/** In virtual ms. */
const POLL_MS = 100;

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

/** Whether all replicas of each data group have applied the same entries. A move may just have opened an empty one. */
export function areReplicasLevel(cluster: SimulatedCluster): boolean {
  const statuses = [...cluster.nodes.values()].flatMap(({ running }) => running?.groupStatuses() ?? []);
  const applied = new Map(statuses.map(({ group, appliedIndex }) => [group, appliedIndex]));
  return statuses.every(({ group, appliedIndex }) => group === 0 || appliedIndex === applied.get(group));
}

/** Waits until all copies of a tenant's file are equal. Unlike a query, this does not migrate the tenant. */
export async function settledFileOf(
  cluster: SimulatedCluster,
  processes: ReadonlyMap<string, TenantProcess>,
  key: string,
): Promise<Uint8Array> {
  for (; ; await delay(cluster.director, POLL_MS)) {
    const [first, ...others] = copiesOf(cluster, processes, key).map(({ files }) => files[0]);
    if (first !== undefined && others.every((file) => equals(file as Uint8Array, first))) return first;
  }
}
