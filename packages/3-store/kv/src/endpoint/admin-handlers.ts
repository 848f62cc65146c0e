import type { ClusterNode } from '@flotilla/cluster';
import { changeAccess, isolateKeyspace, recordBackup, reportEvent, spiffeIdsOf } from '@flotilla/cluster/internal';
import { FlotillaError } from '@flotilla/errors';
import type { AdminRequest, MemberReport, StoreReport, VshardReport } from '@flotilla/protocol';
import {
  checkKeyspace,
  type FieldsOf,
  groupOfKeyspace,
  invalidCommand,
  isMovableKeyspace,
  type OperationName,
  type TypesOf,
} from '@flotilla/protocol/internal';
import { METADATA_GROUP, VSHARD_COUNT } from '@flotilla/routing';
import { type Runtime, turn } from '@flotilla/runtime';
import type { HostBackups } from '../backup/host-backups.js';
import type { MomentCoordinator } from '../backup/moment-coordinator.js';
import type { Erasure } from '../erasure/erasure.js';
import { vshardSizes } from '../split/vshard-sizes.js';
import { type KvGroups, machineStatus } from '../state-machine/kv-groups.js';
import {
  addTokenKey,
  exportedAccess,
  knownAccess,
  revocationOf,
  revokeSubject,
  tokensReport,
} from './access-handlers.js';
import { forAdmin, type FullNode } from './endpoint-node.js';
import { groupNotFound, noKeys, quorumLost } from './refusals.js';
import type { Watches } from './watches.js';

export interface AdminServices {
  readonly adminOnly?: boolean;
  readonly node: FullNode;
  readonly groups: KvGroups;
  readonly watches: Watches;
  readonly moments: MomentCoordinator;
  readonly backups: HostBackups;
  readonly erasure: Erasure;
  readonly runtime: Runtime;
  /** Fields that the host adds to the answer of `nodeStatus`, such as its process id. */
  readonly hostStatus: () => Readonly<Record<string, unknown>>;
}

type Handler<Name extends OperationName> = (
  services: AdminServices & { readonly node: ClusterNode },
  request: FieldsOf<Name> & { readonly signal: AbortSignal },
) => TypesOf<Name>['result'] | Promise<TypesOf<Name>['result']>;

/** One handler for each row of `AdminOperations` and `ToolOperations`. */
const HANDLERS: { readonly [Name in OperationName]: Handler<Name> } = {
  nodeStatus: ({ node, groups, hostStatus }) => ({ ...node.status(), ...machineStatus(groups), ...hostStatus() }),
  stores: storeReports,
  vshards: (services, { groups, signal }) => vshardReports(services, services.adminOnly === true ? [] : groups, signal),
  topTenants: ({ adminOnly, groups }, { signal, ...question }) => {
    if (adminOnly === true) throw noKeys();
    return groups.files?.fileUsage?.topTenants(question, signal) ?? [];
  },
  membersList: ({ node }) => memberReports(node),
  membersAdd: ({ node }, { signal, ...request }) => node.members.add(request, { signal }),
  membersRemove: ({ node }, { node: id, ...wait }) => node.members.remove(id, wait),
  membersReplace: ({ node }, { oldNode, newNode, ...wait }) => node.members.replace(oldNode, newNode, wait),
  membersKeep: ({ node }, { node: id, ...wait }) => node.members.keep(id, wait),
  membersCordon: ({ node }, { node: id, ...wait }) => node.members.cordon(id, wait),
  membersCordonFor: ({ node }, { node: id, ...options }) => node.members.cordon(id, options),
  membersUncordon: ({ node }, { node: id, ...wait }) => node.members.uncordon(id, wait),
  membersPin: ({ node }, { node: id, signal, ...change }) => node.members.pin(id, change, { signal }),
  tokensList: tokensReport,
  tokensAddKey: addTokenKey,
  tokensRemoveKey: ({ node }, { id, ...wait }) => changeAccess(node, { kind: 'remove-key', id }, wait),
  tokensRevoke: revokeSubject,
  accessExport: (services) => ({ version: services.node.topology().version, state: exportedAccess(services) }),
  backupBegin: ({ adminOnly, moments }, { signal }) => {
    if (adminOnly === true) throw noKeys();
    return moments.find(signal);
  },
  backupKeep: ({ moments }, { id, groups }) => moments.keep({ id, groups }),
  backupRecord: async ({ node, runtime }, wait) => {
    await recordBackup(node, Math.floor(runtime.wallClock()), wait);
    reportEvent(node, { name: 'backup.completed' });
  },
  backupNow: ({ backups }, { signal }) => backups.now(signal),
  backupWrite: ({ backups }, { signal }) => backups.write(signal),
  backupOff: ({ backups }, { signal }) => backups.off(signal),
  erase: async ({ adminOnly, erasure, backups }, { signal }) => {
    if (adminOnly === true) throw noKeys();
    const [report, ofBackups] = await Promise.all([erasure.eraseEverywhere(signal), backups.afterErasure(signal)]);
    return { ...report, ...ofBackups };
  },
  certificatesList: ({ node }) => ({ revoked: [...knownAccess(node).certificates] }),
  certificatesRevoke: ({ node }, { pins, ...wait }) => changeAccess(node, revocationOf(pins), wait),
  transfer: ({ node }, { group, to, ...wait }) => {
    checkGroup(node, group);
    return node.transfer(group, to, wait);
  },
  rebalance: ({ node }, options) => node.rebalance(options),
  rebalanceLog: ({ node }, wait) => node.rebalanceLog(wait),
  pauseMoves: ({ node }, wait) => node.pauseMoves(wait),
  resumeMoves: ({ node }, wait) => node.resumeMoves(wait),
  split: ({ node }, { group, ...options }) => node.split(group, options),
  isolateKeyspace: async ({ node, adminOnly }, { keyspace, ...options }) => {
    if (adminOnly === true) throw noKeys();
    checkKeyspace(keyspace);
    if (!isMovableKeyspace(keyspace)) throw invalidCommand('keyspace', 'only a named keyspace can leave its group');
    return {
      group: await isolateKeyspace(
        node,
        keyspace,
        ({ keyspaces }) => groupOfKeyspace(keyspace, keyspaces) ?? 0,
        options,
      ),
    };
  },
  migrate: ({ node }, { vshard, node: to, ...options }) => node.migrate(vshard, to, options),
  setReplicationFactor: ({ node }, { factor, ...options }) => node.setReplicationFactor(factor, options),
  repair: ({ node }, options) => node.repair(options),
};

/** These are refused at once if group 0 has no quorum. `repair` is not, since it gives its own advice. */
const DECIDED_BY_GROUP_0: ReadonlySet<AdminRequest['op']> = new Set([
  'membersAdd',
  'membersRemove',
  'membersReplace',
  'membersKeep',
  'membersCordon',
  'membersUncordon',
  'membersCordonFor',
  'membersPin',
  'tokensAddKey',
  'tokensRemoveKey',
  'tokensRevoke',
  'certificatesRevoke',
  'rebalance',
  'rebalanceLog',
  'pauseMoves',
  'resumeMoves',
  'split',
  'isolateKeyspace',
  'migrate',
  'setReplicationFactor',
  'backupRecord',
]);

/** Runs an admin request. Returns its result, or a promise of it. */
export function serveAdmin(services: AdminServices, request: AdminRequest, signal: AbortSignal): unknown {
  const { op, ...fields } = request;
  const group = request.op === 'transfer' ? request.group : DECIDED_BY_GROUP_0.has(op) ? METADATA_GROUP : undefined;
  const lost = group === undefined ? undefined : quorumLost(services.node, group);
  if (lost !== undefined) throw lost;
  const handler = HANDLERS[op] as (services: AdminServices, request: object) => unknown;
  return handler({ ...services, node: forAdmin(services.node) }, { ...fields, signal });
}

function checkGroup(node: ClusterNode, group: number): void {
  if (node.routing().groups.has(group)) return;
  throw new FlotillaError('GroupNotFound', {
    message: `there is no group ${group} in this cluster, as far as this node knows`,
    details: { group },
  });
}

function memberReports(node: ClusterNode): MemberReport[] {
  return node.members.list().map(({ node: info, voterOf, learnerOf, leaderOf, cordon }) => ({
    id: info.id,
    name: info.name ?? '',
    addresses: info.addresses,
    state: info.state,
    incarnation: info.incarnation,
    voter: info.voter,
    spkiPins: info.spkiPins,
    ...recordedIds(node, info.id),
    voterOf,
    learnerOf,
    leaderOf,
    ...(cordon === undefined ? {} : { cordon }),
  }));
}

function recordedIds(node: ClusterNode, member: number): Pick<MemberReport, 'spiffeIds'> {
  const spiffeIds = spiffeIdsOf(node, member);
  return spiffeIds === undefined ? {} : { spiffeIds };
}

function storeReports({ groups, watches }: AdminServices): StoreReport[] {
  const reports: StoreReport[] = [];
  for (const group of groups.groups().sort((a, b) => a - b)) {
    const stats = groups.machine(group)?.store.stats;
    if (stats === undefined) continue;
    const { revision, compactRevision, keys, historyVersions, bytes } = stats;
    const report = { group, revision, compactRevision, keys, historyVersions, bytes, watchers: watches.count(group) };
    reports.push({ ...report, ...groups.files?.fileUsage?.totalsOf(group) });
  }
  return reports;
}

/**
 * Requests and sizes by vShard. Counting sizes with each write would slow all writes down, so the keys are walked in
 * steps, between which writes go on.
 *
 * @throws {FlotillaError} GroupNotFound
 */
async function vshardReports(
  { node, groups, runtime }: AdminServices,
  measured: readonly number[],
  signal: AbortSignal,
): Promise<VshardReport[]> {
  const requests = node.requestCounts();
  const sizes = Array.from({ length: VSHARD_COUNT }, () => ({ keys: 0, bytes: 0 }));
  const files = new Map<number, { readonly fileBytes: number }>();
  for (const group of new Set(measured)) {
    const store = groups.machine(group)?.store;
    if (store === undefined) throw groupNotFound(group);
    for (const step of vshardSizes(store)) {
      for (const [vshard, { keys, bytes }] of step) {
        const before = sizes[vshard] ?? { keys: 0, bytes: 0 };
        sizes[vshard] = { keys: before.keys + keys, bytes: before.bytes + bytes };
      }
      await turn(runtime);
      signal.throwIfAborted();
    }
    for (const [vshard, fileBytes] of (await groups.files?.fileUsage?.bytesByVshard(group, signal)) ?? [])
      files.set(vshard, { fileBytes });
  }
  return sizes
    .map((size, vshard) => ({ vshard, requests: requests[vshard] ?? 0, ...size, ...files.get(vshard) }))
    .filter((report) => report.requests > 0 || report.keys > 0);
}
