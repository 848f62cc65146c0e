import { type GroupPlacement, METADATA_GROUP, type NodeInfo, vshardsOfGroup } from '@flotilla/routing/internal';
import type { MetadataState } from '../metadata/metadata-state.js';
import type { StoredReplica } from './stopped-node.js';

/** The data of one group that a recovery would keep. */
export interface ReplicaRecovery {
  readonly group: number;
  /** vShards of keyspace 0 that belong to it, ascending. */
  readonly vshards: readonly number[];
  /** The node's role in the group; `none`: it holds nothing of the group, whose data is lost. */
  readonly role: 'voter' | 'learner' | 'former' | 'none';
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** Entries at the end of the log that the node does not know to be committed. They are kept. */
  readonly uncertainEntries: number;
  /** Whether the other voters could commit entries without this node. Such entries are lost. */
  readonly mayMissEntries: boolean;
}

/** The effects of a recovery, including the data that it may lose. */
export interface ClusterRecoveryReport {
  readonly clusterId: string;
  readonly node: NodeInfo;
  /** Members that will not belong to the cluster any more. */
  readonly others: readonly NodeInfo[];
  /** The voters of group 0. */
  readonly voters: readonly number[];
  /** All groups of the cluster, ascending. */
  readonly groups: readonly ReplicaRecovery[];
}

/** Summarises the node's data of each group. */
export function replicaRecoveries(
  state: MetadataState,
  node: number,
  replicas: ReadonlyMap<number, StoredReplica>,
): ReplicaRecovery[] {
  return [...state.routing.groups.values()].map((placement) => {
    const { group } = placement;
    const replica = replicas.get(group);
    const { lastIndex = 0, lastTerm = 0, commitIndex = 0 } = replica ?? {};
    const split = state.splits.find(({ child }) => child === group);
    const isInParent = split !== undefined && (replicas.get(split.parent)?.lastIndex ?? 0) > 0;
    const hasData = lastIndex > 0 || isInParent || group === METADATA_GROUP;
    const role = hasData ? roleOf(placement, node) : 'none';
    return {
      group,
      vshards: vshardsOfGroup(state.routing, group),
      role,
      lastIndex,
      lastTerm,
      uncertainEntries: lastIndex - commitIndex,
      mayMissEntries: role !== 'voter' || mayCommitWithout(placement.voters.length),
    };
  });
}

function roleOf({ voters, learners }: GroupPlacement, node: number): ReplicaRecovery['role'] {
  if (voters.includes(node)) return 'voter';
  return learners.includes(node) ? 'learner' : 'former';
}

/** Whether the voters have a majority without one of them. */
function mayCommitWithout(voters: number): boolean {
  return voters - 1 > voters / 2;
}
