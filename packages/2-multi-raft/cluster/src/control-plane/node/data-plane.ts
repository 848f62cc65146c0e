import type { FlotillaError } from '@flotilla/errors';
import { METADATA_GROUP, vshardCounts } from '@flotilla/routing/internal';
import type { LogEngine } from '@flotilla/storage';
import { HostedGroups } from '../../host/group-set/hosted-groups.js';
import { wishesOf } from '../../host/group/leader-wishes.js';
import type { PeerLinks } from '../../host/peers/peer-links.js';
import type { PeerRequests } from '../../host/peers/peer-requests.js';
import { RaftLoop } from '../../host/raft-loop/raft-loop.js';
import type { SnapshotOptions } from '../../host/snapshot/snapshot-options.js';
import type { ClusterEpoch } from '../control/cluster-epoch.js';
import type { Peers } from '../control/peers.js';
import type { ClusterEvent } from '../events/cluster-event.js';
import { MetadataStateMachine } from '../metadata/metadata-state-machine.js';
import type { MetadataState } from '../metadata/metadata-state.js';
import { PromotionPolicy } from '../placement/promotion-policy.js';
import { mayVote } from '../placement/replica-keeper.js';
import { RestartFence } from '../repair/restart-fence.js';
import type { ControlPlaneOptions } from './control-plane.js';
import type { ResolvedNodeOptions } from './node-options.js';
import type { ProgramNeeds } from './program-needs.js';

/** Options for `newDataPlane`. */
export interface DataPlaneOptions
  extends
    Pick<ResolvedNodeOptions, 'snapshots' | 'machineFolders' | 'stateMachine' | 'metadataStateMachine' | 'trace'>,
    Pick<ControlPlaneOptions, 'runtime' | 'config' | 'view' | 'incarnation' | 'onEvent'> {
  readonly epoch: ClusterEpoch;
  readonly links: PeerLinks;
  readonly requests: PeerRequests;
  readonly log: LogEngine;
  readonly programNeeds?: ProgramNeeds | undefined;
  /** This node must stop: the cluster removed it, or its disk failed. */
  readonly failed: (error: FlotillaError) => void;
}

/** Makes the loop that replicates the groups of a member, from the settings of its node. */
export function newDataPlane(options: DataPlaneOptions, peers: Peers): RaftLoop {
  const { runtime, config, links, epoch, view, log, snapshots, onEvent } = options;
  const groups = newHostedGroups(options, peers);
  return new RaftLoop({
    groups,
    log,
    snapshots,
    machineFolders: options.machineFolders,
    folderId: options.incarnation,
    peers: links.network(),
    runtime,
    tickMs: config.tickMs,
    epoch,
    promotion: new PromotionPolicy({
      runtime,
      view,
      peers,
      onEvent,
      wishesOf: (group) => wishesOf(groups.set.get(group)),
    }),
    rebuildPeers: { requests: options.requests, holdersOf: (group) => holdersOf(view.state, group, peers) },
    onRoom: (error) => onEvent(roomEvent(error)),
    onFailed: (error) => options.failed(error),
    snapshotting: snapshotting(options),
  });
}

function newHostedGroups(options: DataPlaneOptions, peers: Peers): HostedGroups {
  const { runtime, config, view, trace } = options;
  const fence = new RestartFence(runtime, view, peers, config.electionTimeoutMs);
  return new HostedGroups({
    nodeId: peers.nodeId,
    runtime,
    stateMachine(group) {
      if (group === METADATA_GROUP)
        return new MetadataStateMachine({
          user: options.metadataStateMachine?.(),
          listener: (state) => view.offer(state),
        });
      options.programNeeds?.beforeDataGroup({ hasDatabases: view.state.hasDatabases });
      return options.stateMachine(group);
    },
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
    addressOf: (node) => peers.addressOf(node),
    hosts: peers,
    trace,
  });
}

function holdersOf({ routing }: MetadataState, group: number, peers: Peers): number[] {
  return routing.groups.get(group)?.voters.filter((node) => node !== peers.nodeId && peers.isReachable(node)) ?? [];
}

function snapshotting({ config }: DataPlaneOptions): Partial<SnapshotOptions> {
  const { compaction, limits, snapshotChunkBytes, orphanPartialMaxAgeMs } = config;
  return {
    policy: {
      entriesMax: compaction.entries,
      bytesMax: compaction.bytes,
      keepEntries: Math.ceil(compaction.entries / 4),
      keepBytes: Math.ceil(compaction.bytes / 4),
      logPercent: compaction.logPercent ?? 0,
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
