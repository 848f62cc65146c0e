import type { ClusterNode, ReplaceRebalancerParts } from '@flotilla/cluster';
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
