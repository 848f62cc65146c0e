import {
  type ConfChange,
  ConfChangeTransition,
  ConfChangeType,
  type ConfChangeV2,
  type ConfState,
} from '@flotilla/raft-core';
import { isSteadyVoterCount, METADATA_GROUP, votersMax } from '@flotilla/routing';
import type { Peers } from '../liveness/peers.js';
import type { ClusterView } from '../metadata/cluster-view.js';
import type { MetadataState } from '../metadata/metadata-state.js';
import { isSplitting } from '../metadata/split-changes.js';
import type { LearnerPromotion } from '../raft-loop/learner-promotion.js';
import type { MembershipEvent } from './membership-event.js';
import { isQuorumHeard } from './quorum-kept.js';

const NO_CONTEXT = new Uint8Array(0);

/** Options for a `PromotionPolicy`. */
export interface PromotionPolicyOptions {
  readonly view: ClusterView;
  readonly peers: Peers;
  readonly onEvent: (event: MembershipEvent) => void;
}

/**
 * Decides on learners that have caught up, if the group's target wants them as voters.
 *
 * - A group grows by one voter to an odd number, and by two at once where one more would make the number even (`isSteadyVoterCount`): it never
 *   stops for a failure that it stood before.
 * - If a voter is to leave, one joint change puts the learner in and that voter out. In group 0 a voter leaves only once it has left all data
 *   groups. A leader does not put itself out: its leadership leaves first. If it is the only voter, nobody could take that over, so the learner is
 *   promoted beside it, and the leader leaves in a step of its own.
 * - Nothing is changed while too few of those who would vote then are heard of.
 */
export class PromotionPolicy implements LearnerPromotion {
  readonly #options: PromotionPolicyOptions;

  constructor(options: PromotionPolicyOptions) {
    this.#options = options;
  }

  promote(
    group: number,
    learner: number,
    conf: ConfState,
    isHeard: (node: number) => boolean,
    caughtUp: readonly number[],
  ): ConfChange | ConfChangeV2 | 'later' | undefined {
    const { view, peers } = this.#options;
    const there = caughtUp.filter((node) => peers.isReachable(node) && peers.isAlive(node));
    const change = promotionOf(view.state, { group, leader: peers.nodeId, conf, isHeard, caughtUp: there }, learner);
    // One whose process just ended counts as heard of for a moment longer.
    return change === undefined && there.length < caughtUp.length ? 'later' : change;
  }

  proposed(group: number, learner: number, index: number, error: Error | undefined): void {
    if (error === undefined) this.#options.onEvent({ name: 'learner.promotion_proposed', group, learner, index });
    else this.#options.onEvent({ name: 'learner.promotion_deferred', group, learner, error: error.message });
  }
}

/** A led group, as its leader sees it. */
export interface LedGroup {
  readonly group: number;
  readonly leader: number;
  readonly conf: ConfState;
  /** Whether the leader has heard of a member lately. */
  readonly isHeard: (node: number) => boolean;
  /** Learners that have caught up and are heard of. */
  readonly caughtUp: readonly number[];
}

/** The change that promotes a caught-up learner. Undefined: no promotion. `later`: once more voters are active. */
export function promotionOf(
  state: MetadataState,
  led: LedGroup,
  learner: number,
): ConfChange | ConfChangeV2 | 'later' | undefined {
  const { group, leader, conf, isHeard } = led;
  const target = state.targets.get(group);
  if (target === undefined || !isWanted(state, group, learner) || isSplitting(state, group)) return undefined;
  if (conf.votersOutgoing.length > 0 || conf.voters.includes(learner)) return undefined;
  const leaving = conf.voters.filter((voter) => !target.voters.includes(voter));
  if (leaving.length === 0) return growth(state, led, learner);
  const added = [...conf.voters, learner];
  const isOnlyVoterLeaving = conf.voters.length === 1 && leaving.includes(leader) && mayLeave(state, group, leader);
  if (isOnlyVoterLeaving) return isQuorumHeard(added, isHeard) ? promote(learner) : 'later';
  const mayGo = leaving.filter((voter) => voter !== leader && mayLeave(state, group, voter));
  if (mayGo.length === 0) return undefined;
  const without = (out: number): readonly number[] => added.filter((voter) => voter !== out);
  const out = mayGo.find((voter) => isQuorumHeard(without(voter), isHeard));
  return out === undefined ? 'later' : replace(out, learner);
}

/** Whether the group's target has the node as a voter, and the node may vote. */
function isWanted(state: MetadataState, group: number, node: number): boolean {
  return state.topology.nodes.get(node)?.voter === true && state.targets.get(group)?.voters.includes(node) === true;
}

function growth(
  state: MetadataState,
  { group, conf, isHeard, caughtUp }: LedGroup,
  learner: number,
): ConfChange | ConfChangeV2 | 'later' | undefined {
  const { replicationFactor } = state;
  const room = votersMax(group, replicationFactor) - conf.voters.length;
  if (room <= 0) return undefined;
  if (isSteadyVoterCount(conf.voters.length + 1, replicationFactor)) {
    return isQuorumHeard([...conf.voters, learner], isHeard) ? promote(learner) : 'later';
  }
  // The loop asks again when another learner has caught up.
  const other = caughtUp.find((each) => each !== learner && isWanted(state, group, each));
  if (room < 2 || other === undefined || !caughtUp.includes(learner)) return undefined;
  return isQuorumHeard([...conf.voters, learner, other], isHeard) ? promoteBoth(learner, other) : 'later';
}

function replace(out: number, learner: number): ConfChangeV2 {
  return joint([
    { type: ConfChangeType.AddNode, nodeId: learner },
    { type: ConfChangeType.RemoveNode, nodeId: out },
  ]);
}

function promoteBoth(...learners: readonly [number, number]): ConfChangeV2 {
  return joint(learners.map((nodeId) => ({ type: ConfChangeType.AddNode, nodeId })));
}

function joint(changes: ConfChangeV2['changes']): ConfChangeV2 {
  return { kind: 'v2', transition: ConfChangeTransition.JointImplicit, changes, context: NO_CONTEXT };
}

function promote(learner: number): ConfChange {
  return { kind: 'v1', type: ConfChangeType.AddNode, nodeId: learner, context: NO_CONTEXT };
}

/** Group 0 last: a node that leaves the cluster votes there until it is out of every data group. */
export function mayLeave(state: MetadataState, group: number, node: number): boolean {
  if (group !== METADATA_GROUP || state.topology.nodes.get(node)?.state !== 'draining') return true;
  for (const placement of state.routing.groups.values()) {
    if (placement.group === METADATA_GROUP) continue;
    if (placement.voters.includes(node) || placement.learners.includes(node)) return false;
  }
  return true;
}
