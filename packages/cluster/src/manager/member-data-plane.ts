import type { FlotillaError } from '@flotilla/errors';
import { METADATA_GROUP, vshardCounts } from '@flotilla/routing';
import { LogGuard } from '../host/log/log-guard.js';
import type { ClusterMemberOptions } from './cluster-member-options.js';
import { RaftLoop } from '../host/raft-loop/raft-loop.js';
import type { Peers } from './control/peers.js';
import { PromotionPolicy } from './placement/promotion-policy.js';
import { mayVote } from './placement/reopened-replica.js';
import type { MetadataReplica } from './metadata/metadata-replica.js';
import { HostedGroups } from '../host/group-set/hosted-groups.js';
import type { ClusterEvent } from './events/cluster-event.js';
import { RestartFence } from './repair/restart-fence.js';
import type { SnapshotOptions } from '../host/snapshot/snapshot-options.js';

/** The data plane of a member of a cluster, as its configuration says. */
export function memberDataPlane(options: ClusterMemberOptions, peers: Peers, metadata: MetadataReplica): RaftLoop {
  const { runtime, config, links, epoch, view, log, snapshots, held, onEvent } = options;
  const established = held.filter((group) => group.established).map(({ group }) => group);
  return new RaftLoop({
    groups: hostedGroups(options, peers, metadata),
    log: new LogGuard(log, established),
    snapshots,
    peers: links.network(),
    runtime,
    tickMs: config.tickMs,
    epoch,
    promotion: new PromotionPolicy({ view, peers, onEvent }),
    onRoom: (error) => onEvent(roomEvent(error)),
    onFailed: (error) => options.failed(error),
    snapshotting: snapshotting(options),
  });
}

function hostedGroups(options: ClusterMemberOptions, peers: Peers, metadata: MetadataReplica): HostedGroups {
  const { runtime, config, view, trace } = options;
  const fence = new RestartFence(runtime, view, peers, config.electionTimeoutMs);
  return new HostedGroups({
    nodeId: peers.nodeId,
    runtime,
    stateMachine: (group) => (group === METADATA_GROUP ? metadata.newStateMachine() : options.stateMachine(group)),
    timing: {
      electionTicks: config.electionTimeoutMs / config.tickMs,
      heartbeatTicks: config.heartbeatMs / config.tickMs,
    },
    rules: { preVote: config.preVote, checkQuorum: config.checkQuorum, leaseReads: config.leaseReads },
    limits: config.limits,
    tickMs: config.tickMs,
    vshardCount: (group) => vshardCounts(view.state.routing).get(group) ?? 0,
    keepsVotes: true,
    mayVote: (group, lastIndex) =>
      fence.mayVote(group) && mayVote(view.state.routing.groups.get(group), peers.nodeId, lastIndex),
    addresses: peers,
    hosts: peers,
    ...(trace === undefined ? {} : { trace }),
  });
}

function snapshotting({ config }: ClusterMemberOptions): Partial<SnapshotOptions> {
  const { compaction, limits, snapshotChunkBytes, orphanPartialMaxAgeMs } = config;
  return {
    policy: {
      entriesMax: compaction.entries,
      bytesMax: compaction.bytes,
      keepEntries: Math.ceil(compaction.entries / 4),
      keepBytes: Math.ceil(compaction.bytes / 4),
    },
    ...(limits.nodeLogBytesMax === undefined ? {} : { nodeBytesMax: limits.nodeLogBytesMax }),
    chunkBytes: snapshotChunkBytes,
    orphanPartialMaxAgeMs,
  };
}

/** `worker` is 0: a node has one log. */
function roomEvent(error: FlotillaError | undefined): ClusterEvent {
  if (error === undefined) return { name: 'storage.room', worker: 0 };
  return { name: 'storage.full', worker: 0, error: `${error.code}: ${error.message}` };
}
