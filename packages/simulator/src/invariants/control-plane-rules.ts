import type { ClusterNode, ReplaceRebalancerParts } from '@flotilla/cluster';
import type { SimulatedCluster } from '../world/simulated-cluster.js';
import type { SimulatedNode } from '../world/simulated-node.js';
import { InvariantViolation } from './invariant.js';

/**
 * The rebalancer decides nothing while its node sees an election: a group without a known leader, all of whose voters
 * are reachable. Checked at the dispatcher, since an election may begin before the decision is committed.
 */
export function noMoveDuringAnElection(
  node: () => ClusterNode | undefined,
  found: (violation: InvariantViolation) => void,
): ReplaceRebalancerParts {
  const check = (): void => {
    const group = electingGroup(node());
    if (group === undefined) return;
    found(new InvariantViolation('no-move-during-an-election', `the rebalancer acts while group ${group} elects`));
  };
  return ({ dispatcher, ...parts }) => ({
    ...parts,
    dispatcher: {
      dispatch: (moves, state) => {
        check();
        return dispatcher.dispatch(moves, state);
      },
      split: async (split) => {
        check();
        await dispatcher.split?.(split);
      },
    },
  });
}

function electingGroup(node: ClusterNode | undefined): number | undefined {
  return node?.groupStatuses().find(({ group, members }) => {
    const isCurrent = node.routing().groups.get(group)?.voters.join() === members.join();
    return (
      isCurrent && node.leaderHint(group) === undefined && node.reachableVoters(group)?.reachable === members.length
    );
  })?.group;
}

/**
 * The cluster level rises only when every member supports it. So a member that has never run this release must not be
 * refused for its level, unless it is being removed. Returns the violation, if the refusal of `node` is one.
 */
export function levelRaisedEarly(cluster: SimulatedCluster, node: SimulatedNode): InvariantViolation | undefined {
  const { name, nodeId = 0 } = node;
  const isMember = cluster.readyNode()?.topology().nodes.get(nodeId)?.state === 'active';
  if (!isMember || cluster.upgraded.has(name) || cluster.admin.dismissed.has(nodeId)) return undefined;
  return new InvariantViolation(
    'level-understood-by-all',
    `the level rose, and ${name} has only run the first release`,
  );
}
