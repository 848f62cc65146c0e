import { type ClusterNode, reportEvent } from '@flotilla/cluster/internal';
import { notLeader } from '@flotilla/kv/internal/endpoint';
import type { RecordedActions, TenantWork } from '@flotilla/machine/internal';
import { headKeyOf } from '@flotilla/protocol/internal';
import { groupOfVshard, vshardOfKey } from '@flotilla/routing';
import type { Runtime } from '@flotilla/runtime';
import type { TenantDisk } from '@flotilla/storage/internal';
import type { DatabaseRequests } from './deploys/database-requests.js';
import type { Rollout } from './deploys/rollout.js';
import { databaseOf, headOfTenant, publicKeyOf } from './format/tenant-record.js';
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
export interface DatabaseMember extends TenantMember {
  readonly database: string;
  readonly runner: TenantRunner;
  /** Whether another member serves all other databases of this one at least as well. */
  readonly suitsOthers: (member: number) => boolean;
  /** Records the commands that timers and messages will run, which may be only during a later deploy. */
  readonly noteOrdered: (group: number, actions: RecordedActions['actions']) => void;
  readonly requests: DatabaseRequests;
  readonly rollout: Rollout;
  /** See `RolloutExchange.keepUp`. */
  readonly exchangeRollout: () => Promise<void>;
  /** @throws {FlotillaError} NotReady */
  readonly work: () => TenantWork;
  readonly usage: { countCall(database: string, key: string, runMs: number): void };
}

export function groupOf(node: ClusterNode, key: string): number {
  return groupOfVshard(node.routing(), vshardOfKey(headOfTenant(key))) ?? 0;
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

export function leads(node: ClusterNode, group: number): boolean {
  try {
    return node.groupStatus(group).role === 'leader';
  } catch {
    // The node has failed, or the replica is just being opened or dropped.
    return false;
  }
}
