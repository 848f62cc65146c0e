import type { ClusterNode, NodeStatus, ReplaceRebalancerParts } from '@flotilla/cluster';
import type { MoveReason } from '@flotilla/routing';
import { defineInvariant, type InvariantFactory } from './define-invariant.js';
import { InvariantViolation } from './invariant.js';

/**
 * One list of seeds never leads to two clusters: a cluster is founded once, all nodes belong to it, and node ids are
 * unique.
 */
export const oneCluster: InvariantFactory = defineInvariant('one-cluster', ({ on, fail }) => {
  let first: { readonly id: string; readonly node: string } | undefined;
  /** The computer of each node id. */
  const computers = new Map<number, string>();
  const checkCluster = (node: string, id: string): void => {
    first ??= { id, node };
    if (id !== first.id) fail(`${node} belongs to cluster ${id}, and ${first.node} to ${first.id}`);
  };
  on('cluster-event', ({ node, event }) => {
    if (event.name === 'founding.founded') checkCluster(node, event.clusterId);
  });
  on('polled', ({ node, figures }) => {
    const { clusterId, id } = figures.status;
    if (clusterId === null) return;
    checkCluster(node, clusterId);
    const other = computers.get(id) ?? node;
    if (id !== 0 && other !== node) fail(`${node} and ${other} are both node ${id}; an id is never given twice`);
    computers.set(id, node);
  });
});

/**
 * Each leadership of group 0 has its own cluster epoch, and a node's epoch never decreases while it runs. An unsaved
 * epoch may be lost in a crash.
 */
export const clusterEpoch: InvariantFactory = defineInvariant('cluster-epoch', ({ on, fail }) => {
  /** The process that acquired each epoch. */
  const owners = new Map<number, string>();
  on('cluster-event', ({ node, life, event }) => {
    if (event.name !== 'epoch.bumped') return;
    const process = `life ${life} of ${node}`;
    const other = owners.get(event.epoch) ?? process;
    if (other !== process) fail(`${process} acquired epoch ${event.epoch}, which ${other} had`);
    owners.set(event.epoch, process);
  });

  const epochs = new Map<string, number>();
  on('node-started', ({ node }) => epochs.delete(node));
  on('polled', ({ node, figures }) => {
    const { epoch } = figures.status;
    const before = epochs.get(node) ?? 0;
    if (epoch < before) fail(`the epoch that ${node} has seen fell from ${before} to ${epoch}`);
    epochs.set(node, epoch);
  });
});

/** A process becomes ready once, after it has entered a cluster, and stays ready until it fails or stops. */
export const readyOnce: InvariantFactory = defineInvariant('ready-once', ({ on, fail }) => {
  const phases = new Map<string, string>();
  on('node-started', ({ node }) => phases.delete(node));
  on('cluster-event', ({ node, event }) => {
    if (event.name !== 'lifecycle.changed') return;
    const before = phases.get(node) ?? 'starting';
    if (!mayFollow(event.phase, before)) fail(`${node} was ${before}, and now it is ${event.phase}`);
    phases.set(node, event.phase);
  });
});

function mayFollow(phase: string, before: string): boolean {
  if (phase === 'failed' || phase === 'stopping') return true;
  if (before === 'failed' || before === 'stopping') return false;
  return before !== (phase === 'ready' ? 'starting' : 'ready');
}

const VERSIONS = ['index', 'topology', 'routing', 'level'] as const;
type Versions = Readonly<Record<(typeof VERSIONS)[number], number>>;

/**
 * While a node runs, its index of group 0, topology version, routing version and cluster level never decrease. Nodes at
 * the same index agree on the other three.
 */
export const metadataVersions: InvariantFactory = defineInvariant('metadata-versions', ({ on, fail }) => {
  const byNode = new Map<string, Versions>();
  const byIndex = new Map<number, Versions>();
  on('node-started', ({ node }) => byNode.delete(node));
  on('polled', ({ node, figures }) => {
    const now = versionsOf(figures.status);
    const before = byNode.get(node) ?? now;
    byNode.set(node, now);
    if (VERSIONS.some((name) => now[name] < before[name])) {
      fail(`${node} knew ${versionsText(before)}, and now it knows ${versionsText(now)}`);
    }
    if (now.index === 0) return;
    const other = byIndex.get(now.index) ?? now;
    byIndex.set(now.index, other);
    if (VERSIONS.some((name) => now[name] !== other[name])) {
      fail(`${node} knows ${versionsText(now)}, and elsewhere it was ${versionsText(other)}`);
    }
  });
});

function versionsOf({ metadataIndex, topologyVersion, routingVersion, clusterLevel = 1 }: NodeStatus): Versions {
  return { index: metadataIndex, topology: topologyVersion, routing: routingVersion, level: clusterLevel };
}

function versionsText({ index, topology, routing, level }: Versions): string {
  return `topology ${topology}, routing ${routing} and level ${level} at index ${index}`;
}

/** The reasons for moves that can wait. */
const BALANCE: ReadonlySet<MoveReason> = new Set(['spread', 'size', 'even', 'load']);

/**
 * The rebalancer never moves a group that elects a leader: one without a known leader, all of whose voters are
 * reachable. The sweep that first finds an election also moves no other group for balance, and splits none. Checked at
 * the dispatcher, since an election may begin before the decision is committed.
 */
export function noMoveDuringAnElection(
  node: () => ClusterNode | undefined,
  found: (violation: InvariantViolation) => void,
): ReplaceRebalancerParts {
  /** How many sweeps in a row have found an election. */
  let sweeps = 0;
  const check = (groups: readonly number[], isForBalance: boolean): void => {
    const group = electingGroups(node()).find((each) => groups.includes(each) || (isForBalance && sweeps <= 1));
    if (group === undefined) return;
    found(new InvariantViolation('no-move-during-an-election', `the rebalancer acts while group ${group} elects`));
  };
  return ({ dispatcher, gate, loads }) => ({
    loads,
    gate: {
      electing: () => {
        const electing = gate.electing();
        sweeps = electing.length === 0 ? 0 : sweeps + 1;
        return electing;
      },
    },
    dispatcher: {
      dispatch: (moves, state) => {
        check(
          moves.map(({ group }) => group),
          moves.some(({ reason }) => BALANCE.has(reason)),
        );
        return dispatcher.dispatch(moves, state);
      },
      split: async (split) => {
        check([split.group], true);
        await dispatcher.split?.(split);
      },
    },
  });
}

function electingGroups(node: ClusterNode | undefined): number[] {
  const electing = node?.groupStatuses().filter(({ group, members }) => {
    const isCurrent = node.routing().groups.get(group)?.voters.join() === members.join();
    return (
      isCurrent && node.leaderHint(group) === undefined && node.reachableVoters(group)?.reachable === members.length
    );
  });
  return electing?.map(({ group }) => group) ?? [];
}
