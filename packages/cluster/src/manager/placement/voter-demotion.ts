import { ConfChangeType } from '@flotilla/raft-core';
import { isSteadyVoterCount } from '@flotilla/routing';
import type { Peers } from '../peers.js';
import type { MetadataState } from '../metadata/metadata-state.js';
import { isSplitting } from '../metadata/split-changes.js';
import type { GroupHost } from './group-host.js';
import type { LedGroup } from './promotion-policy.js';
import { isQuorumHeard } from './quorum-kept.js';

const NO_CONTEXT = new Uint8Array(0);

/** Two voters stay two: users with two servers may rely on both disks having every write. */
const VOTERS_MIN = 4;

/**
 * The voter that becomes a learner, where a removal left an even number of voters (`isSteadyVoterCount`): one that is
 * not heard of, or else the one with the highest id. Undefined: none; the number is right, or is about to change.
 */
export function demotionOf(state: MetadataState, led: Omit<LedGroup, 'caughtUp' | 'mayReplace'>): number | undefined {
  const { group, leader, conf, isHeard } = led;
  const target = state.targets.get(group);
  const { voters, votersOutgoing } = conf;
  if (votersOutgoing.length > 0 || voters.length < VOTERS_MIN || isSplitting(state, group)) return undefined;
  if (isSteadyVoterCount(voters.length, state.replicationFactor)) return undefined;
  const isWanted = (node: number): boolean => target?.voters.includes(node) === true;
  if (!voters.every(isWanted) || conf.learners.some((learner) => isWanted(learner) && isHeard(learner)))
    return undefined;
  const others = voters.filter((voter) => voter !== leader);
  const demoted = others.find((voter) => !isHeard(voter)) ?? others.at(-1);
  const kept = voters.filter((voter) => voter !== demoted);
  return isQuorumHeard(kept, isHeard) ? demoted : undefined;
}

/**
 * Has a group that this node leads demote a voter, if there is one to be demoted. What fails is tried again when the
 * cluster changes next.
 */
export async function demoteVoter(host: GroupHost, group: number, state: MetadataState, peers: Peers): Promise<void> {
  const isHeard = (node: number): boolean => node === host.nodeId || peers.isAlive(node);
  const nodeId = demotionOf(state, { group, leader: host.nodeId, conf: host.status(group).confState, isHeard });
  if (nodeId === undefined) return;
  const change = { kind: 'v1' as const, type: ConfChangeType.AddLearnerNode, nodeId, context: NO_CONTEXT };
  await host.proposeConfChange(group, change).catch(() => undefined);
}
