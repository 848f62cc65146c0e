import { isFlotillaError } from '@flotilla/errors';
import {
  type ConfChange,
  ConfChangeTransition,
  ConfChangeType,
  type ConfChangeV2,
  type ConfState,
} from '@flotilla/raft-core';
import { isSteadyVoterCount, votersMax } from '@flotilla/routing/internal';
import type { Runtime } from '@flotilla/runtime';
import type { LeaderWishes } from '../../host/group/leader-wishes.js';
import type { LearnerPromotion } from '../../host/raft-loop/learner-promotion.js';
import type { ControlContext } from '../control/control-context.js';
import { CATCH_UP } from '../control/member-requests.js';
import type { Peers } from '../control/peers.js';
import type { MetadataState } from '../metadata/metadata-state.js';
import { isSplitting } from '../metadata/split-changes.js';
import { isMajority, mayLeave, simpleChange } from './placement-plan.js';

type PromotionPolicyOptions = Pick<ControlContext, 'runtime' | 'view' | 'peers' | 'onEvent'> & {
  /** What the machine of a group says about its leader, if it says anything. */
  readonly wishesOf: (group: number) => LeaderWishes | undefined;
};

/**
 * Decides on learners that have caught up, if the group's target wants them as voters.
 *
 * - A group grows by one voter to an odd number, and by two at once if one more would make the number even
 *   (`isSteadyVoterCount`). So it survives every failure that it survived before.
 * - If a voter is to leave, one joint change adds the learner and removes that voter. A live voter stays until the
 *   learner has applied its log. A dead one is replaced at once, since the stored log is enough for a quorum.
 * - A voter leaves group 0 only after all data groups.
 * - A leader hands over before it leaves. If it is the only voter, or may refuse to hand over yet, the learner is
 *   first promoted beside it.
 * - The last voter that may run the group stays, while an operator holds or withdraws the release of the others.
 * - Nothing changes unless a quorum of the new voters is active.
 */
export class PromotionPolicy implements LearnerPromotion {
  readonly #options: PromotionPolicyOptions;
  readonly #learners: ReadyLearners;

  constructor(options: PromotionPolicyOptions) {
    this.#options = options;
    this.#learners = new ReadyLearners(options.peers, options.runtime);
  }

  promote(
    group: number,
    learner: number,
    conf: ConfState,
    isActive: (node: number) => boolean,
    caughtUp: readonly number[],
  ): ConfChange | ConfChangeV2 | 'later' | undefined {
    const { view, peers } = this.#options;
    const { state } = view;
    const isUp = (node: number): boolean => peers.isReachable(node) && peers.isAlive(node);
    const live = caughtUp.filter(isUp);
    const mayReplace = (voter: number): boolean => !isUp(voter) || this.#learners.isReady(group, learner);
    const led = {
      group,
      leader: peers.nodeId,
      conf,
      isActive,
      caughtUp: live,
      mayReplace,
      wishes: this.#options.wishesOf(group),
    };
    const change = promotionOf(state, led, learner);
    // A node whose process just ended counts as active for a moment longer.
    return change === undefined && live.length < caughtUp.length ? 'later' : change;
  }

  proposed(group: number, learner: number, index: number, error: Error | undefined): void {
    if (error === undefined) this.#options.onEvent({ name: 'learner.promotion_proposed', group, learner, index });
    else this.#options.onEvent({ name: 'learner.promotion_deferred', group, learner, error: error.message });
  }
}

/** A led group, as its leader sees it. */
export interface LeaderView {
  readonly group: number;
  readonly leader: number;
  readonly conf: ConfState;
  /** Whether the leader has recently heard from a member. */
  readonly isActive: (node: number) => boolean;
  /** Active learners that have caught up. */
  readonly caughtUp: readonly number[];
  /** Whether the learner may take this voter's place now. */
  readonly mayReplace: (voter: number) => boolean;
  readonly wishes?: LeaderWishes | undefined;
}

/** The change that promotes a caught-up learner. Undefined: no promotion. `later`: ask again soon. */
export function promotionOf(
  state: MetadataState,
  led: LeaderView,
  learner: number,
): ConfChange | ConfChangeV2 | 'later' | undefined {
  const { group, leader, conf, isActive } = led;
  const target = state.targets.get(group);
  if (target === undefined || !isWanted(state, group, learner) || isSplitting(state, group)) return undefined;
  if (conf.votersOutgoing.length > 0 || conf.voters.includes(learner)) return undefined;
  const leaving = conf.voters.filter((voter) => !target.voters.includes(voter));
  if (leaving.length === 0) return growth(state, led, learner);
  const added = [...conf.voters, learner];
  const isBarred = (node: number): boolean => led.wishes?.barredLeaders?.includes(node) === true;
  const isOnlyVoterLeaving = conf.voters.length === 1 && leaving.includes(leader) && mayLeave(state, group, leader);
  if (isOnlyVoterLeaving) return isMajority(added, isActive) ? promote(learner) : 'later';
  const isNeeded = (out: number): boolean => !isBarred(out) && added.every((voter) => voter === out || isBarred(voter));
  if (leaving.every(isNeeded)) return 'later';
  const mayGo = leaving.filter((voter) => voter !== leader && mayLeave(state, group, voter) && !isNeeded(voter));
  if (mayGo.length === 0)
    return leaving.length === 1 && mayLeave(state, group, leader) && leaving.includes(leader)
      ? besideLeader(led, learner)
      : undefined;
  const without = (out: number): readonly number[] => added.filter((voter) => voter !== out);
  const out = mayGo.find((voter) => isMajority(without(voter), isActive));
  return out !== undefined && led.mayReplace(out)
    ? joint(add(learner), { type: ConfChangeType.RemoveNode, nodeId: out })
    : 'later';
}

/**
 * The balancer moves the leadership away from a leader that is to leave, but that leader refuses while it has long work
 * or the successor declines. With the learner as a further voter, the leader is removed instead, and picks a successor.
 */
function besideLeader(
  { leader, conf, isActive, mayReplace, wishes }: LeaderView,
  learner: number,
): ConfChange | 'later' | undefined {
  if (wishes === undefined) return undefined;
  const mayRefuse = wishes.hasLongWork || conf.voters.some((voter) => wishes.unfitLeaders.includes(voter));
  const staying = [...conf.voters.filter((voter) => voter !== leader), learner];
  return mayRefuse && isMajority(staying, isActive) && mayReplace(leader) ? promote(learner) : 'later';
}

/** Whether the group's target has the node as a voter, and the node may vote. */
function isWanted(state: MetadataState, group: number, node: number): boolean {
  return state.topology.nodes.get(node)?.voter === true && state.targets.get(group)?.voters.includes(node) === true;
}

function growth(
  state: MetadataState,
  { group, conf, isActive, caughtUp }: LeaderView,
  learner: number,
): ConfChange | ConfChangeV2 | 'later' | undefined {
  const { replicationFactor } = state;
  const room = votersMax(group, replicationFactor) - conf.voters.length;
  if (room <= 0) return undefined;
  if (isSteadyVoterCount(conf.voters.length + 1, replicationFactor)) {
    return isMajority([...conf.voters, learner], isActive) ? promote(learner) : 'later';
  }
  // The loop asks again when another learner has caught up.
  const other = caughtUp.find((each) => each !== learner && isWanted(state, group, each));
  if (room < 2 || other === undefined || !caughtUp.includes(learner)) return undefined;
  return isMajority([...conf.voters, learner, other], isActive) ? joint(add(learner), add(other)) : 'later';
}

function joint(...changes: ConfChangeV2['changes']): ConfChangeV2 {
  return { kind: 'v2', transition: ConfChangeTransition.JointImplicit, changes, context: new Uint8Array(0) };
}

function add(nodeId: number): ConfChangeV2['changes'][number] {
  return { type: ConfChangeType.AddNode, nodeId };
}

function promote(learner: number): ConfChange {
  return simpleChange(ConfChangeType.AddNode, learner);
}

/**
 * An answer counts for this long (ms). A move may be cancelled before it is used, and begin anew with an empty replica.
 */
const ANSWER_MS = 10_000;

/**
 * Asks learners whether they have applied their log. Raft only knows that they have stored it, and the restore of a
 * snapshot can take much longer. Until then a replica can neither lead nor answer reads.
 */
export class ReadyLearners {
  readonly #peers: Pick<Peers, 'call'>;
  readonly #runtime: Pick<Runtime, 'now'>;
  /** When each learner has said that it is ready, by `group/learner`. */
  readonly #answers = new Map<string, number | 'asked'>();

  constructor(peers: Pick<Peers, 'call'>, runtime: Pick<Runtime, 'now'>) {
    this.#peers = peers;
    this.#runtime = runtime;
  }

  /** Call it repeatedly until it returns true. An answer is used once, since the node may become a learner again. */
  isReady(group: number, learner: number): boolean {
    const answers = this.#answers;
    const key = `${group}/${learner}`;
    const answer = answers.get(key);
    if (answer === 'asked') return false;
    if (answer !== undefined && this.#runtime.now() - answer <= ANSWER_MS) return answers.delete(key);
    answers.set(key, 'asked');
    this.#peers.call(learner, CATCH_UP, group, { group }).then(
      () => answers.set(key, this.#runtime.now()),
      // A node that does not know the question must not block the move.
      (error: unknown) =>
        isFlotillaError(error, 'MalformedFrame') ? answers.set(key, this.#runtime.now()) : answers.delete(key),
    );
    return false;
  }
}
