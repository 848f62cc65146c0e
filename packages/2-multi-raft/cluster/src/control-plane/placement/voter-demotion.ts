import { ConfChangeType } from '@flotilla/raft-core';
import { isSteadyVoterCount } from '@flotilla/routing/internal';
import type { ControlContext } from '../control/control-context.js';
import type { Step } from '../control/reconcile-loop.js';
import type { MetadataState } from '../metadata/metadata-state.js';
import { isSplitting } from '../metadata/split-changes.js';
import { isMajority, simpleChange } from './placement-plan.js';
import type { LeaderView } from './promotion-policy.js';

/** Two voters stay two: users with two servers may rely on both disks having every write. */
const VOTERS_MIN = 4;

/**
 * The voter to demote if a removal left an even number of voters (`isSteadyVoterCount`): an inactive one, or else the
 * one with the highest id. Undefined if the number is right, or is about to change.
 */
export function demotionOf(state: MetadataState, led: Omit<LeaderView, 'caughtUp' | 'mayReplace'>): number | undefined {
  const { group, leader, conf, isActive } = led;
  const target = state.targets.get(group);
  const { voters, votersOutgoing } = conf;
  if (votersOutgoing.length > 0 || voters.length < VOTERS_MIN || isSplitting(state, group)) return undefined;
  if (isSteadyVoterCount(voters.length, state.replicationFactor)) return undefined;
  const isWanted = (node: number): boolean => target?.voters.includes(node) === true;
  if (!voters.every(isWanted) || conf.learners.some((learner) => isWanted(learner) && isActive(learner)))
    return undefined;
  const others = voters.filter((voter) => voter !== leader);
  const demoted = others.find((voter) => !isActive(voter)) ?? others.at(-1);
  const kept = voters.filter((voter) => voter !== demoted);
  return isMajority(kept, isActive) ? demoted : undefined;
}

/**
 * Demotes the surplus voters of the groups that this node leads. A failure is retried when the cluster next changes.
 */
export function demoteVoters({ metadata, groups, peers }: ControlContext): Step {
  const leader = peers.nodeId;
  const isActive = (node: number): boolean => peers.isAlive(node);
  return (pass) => {
    if (!pass.changes.some(({ kind }) => kind === 'metadata' || kind === 'peer-dead')) return;
    for (const { group, confState } of groups.led()) {
      const nodeId = demotionOf(metadata.state, { group, leader, conf: confState, isActive });
      if (nodeId === undefined) continue;
      const change = simpleChange(ConfChangeType.AddLearnerNode, nodeId);
      pass.start(`demote ${group}`, () => groups.proposeConfChange(group, change));
    }
  };
}
