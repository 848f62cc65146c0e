import { ConfChangeTransition, ConfChangeType, type ConfChangeV2, type ConfState } from '@flotilla/raft-core';
import { argumentError } from '../host/errors.js';
import { checkNodeId } from './members.js';

/** One step of a membership change. */
export type MemberChange =
  /** A voter; a learner of that id is promoted. */
  | { readonly addVoter: number }
  /** A learner: it copies the log and does not count for the quorum. A voter of that id is demoted. */
  | { readonly addLearner: number }
  | { readonly remove: number };

const KINDS = /* @__PURE__ */ (() =>
  ({
    addVoter: ConfChangeType.AddNode,
    addLearner: ConfChangeType.AddLearnerNode,
    remove: ConfChangeType.RemoveNode,
  }) as const)();

/**
 * The core's form of a membership change. Several changes take effect together, by joint consensus (thesis, section
 * 4.3).
 * @throws InvalidArgument
 */
export function confChangeOf(changes: readonly MemberChange[]): ConfChangeV2 {
  if (changes.length === 0) throw argumentError('changes', 'must name at least one member');
  return {
    kind: 'v2',
    transition: ConfChangeTransition.Auto,
    changes: changes.map((change) => {
      const entry = (Object.entries(change) as [keyof typeof KINDS, number][])[0];
      if (entry === undefined || !Object.hasOwn(KINDS, entry[0]))
        throw argumentError('changes', 'each must be { addVoter }, { addLearner } or { remove }');
      checkNodeId('changes', entry[1]);
      return { type: KINDS[entry[0]], nodeId: entry[1] };
    }),
    context: new Uint8Array(0),
  };
}

/** All voters and learners, ascending. */
export function idsIn({ voters, votersOutgoing, learners }: ConfState): readonly number[] {
  return [...new Set([...voters, ...votersOutgoing, ...learners])].sort((a, b) => a - b);
}
