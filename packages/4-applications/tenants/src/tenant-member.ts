import { type ClusterNode, reportEvent } from '@flotilla/cluster/internal';
import { notLeader } from '@flotilla/kv/internal/endpoint';
import type { DeployMember, TenantWork } from '@flotilla/machine/internal';
import { headKeyOf } from '@flotilla/protocol/internal';
import { groupOfVshard, vshardOfKey } from '@flotilla/routing';
import type { Runtime } from '@flotilla/runtime';
import type { TenantDisk } from '@flotilla/storage/internal';
import { databaseOf, publicKeyOf, vshardOfTenant } from './format/tenant-record.js';
import type { TenantRunner } from './leader/runner.js';
import type { Replicas } from './replica/replicas.js';

/** What all parts of a member with tenants share. */
export interface TenantMember {
  readonly node: ClusterNode;
  readonly runtime: Runtime;
  readonly disk: TenantDisk;
  readonly replicas: Replicas;
  /** Aborts when the member stops. */
  readonly signal: AbortSignal;
}

/** The same for the parts that serve one database. */
export interface DatabaseMember extends TenantMember, Pick<DeployMember, 'requests' | 'handOvers'> {
  readonly database: string;
  readonly runner: TenantRunner;
  /** @throws {FlotillaError} NotReady */
  readonly work: () => TenantWork;
  readonly usage: { countCall(database: string, key: string, runMs: number): void };
}

export function groupOf(node: ClusterNode, key: string): number {
  return groupOfVshard(node.routing(), vshardOfTenant(key)) ?? 0;
}

/** The same for the sender of a message, which may be the instance of a typed machine. */
export function groupOfInstance(
  node: ClusterNode,
  { machine, key }: { readonly machine: string; readonly key?: string | undefined },
): number {
  return groupOfVshard(node.routing(), vshardOfKey(headKeyOf(key, machine))) ?? 0;
}

/** Returns the term. @throws {FlotillaError} NotLeader */
export function checkLeads(node: ClusterNode, group: number): number {
  const { role, leader, term } = node.groupStatus(group);
  if (role === 'leader') return term;
  throw notLeader(group, leader === undefined ? undefined : { node: leader, address: undefined });
}

export function reportTenantEvent(node: ClusterNode, name: 'tenant.replaced' | 'tenant.removed', key: string): void {
  reportEvent(node, { name, database: databaseOf(key), key: publicKeyOf(key) ?? '' });
}
