// Questions that several invariants ask about Raft's values, and how their messages print those values.
import { type ConfState, type HardState, type Message, MessageType, NO_NODE } from '@flotilla/raft-core';

/** The sets of voters that each need a majority: one, or two in a joint configuration. */
export function halvesOf({ voters, votersOutgoing }: ConfState): readonly (readonly number[])[] {
  return votersOutgoing.length === 0 ? [voters] : [voters, votersOutgoing];
}

export function isVoter({ voters, votersOutgoing }: ConfState, id: number): boolean {
  return voters.includes(id) || votersOutgoing.includes(id);
}

/** Returns a text such as `only 1 of 1 2 3` if the voters that pass the test are not a quorum. */
export function missingQuorum(configuration: ConfState, passes: (voter: number) => boolean): string | undefined {
  for (const half of halvesOf(configuration)) {
    const passed = half.filter(passes);
    if (passed.length * 2 <= half.length) return `only ${passed.join(' ') || 'none'} of ${half.join(' ') || 'none'}`;
  }
  return undefined;
}

/** The candidate that a message votes for, or `NO_NODE`. A vote request carries the candidate's own vote. */
export function candidateOf({ type, from, to, reject }: Message): number {
  if (type === MessageType.Vote) return from;
  return type === MessageType.VoteResp && !reject ? to : NO_NODE;
}

export function hardStateText({ term, vote, commit }: HardState): string {
  return `term ${term}, vote ${voteText(vote)}, commit ${commit}`;
}

export function voteText(vote: number): string {
  return vote === NO_NODE ? 'nobody' : String(vote);
}

/** A configuration as text, such as `voters 1 2 3, learners 4`. */
export function configurationText({ voters, learners, votersOutgoing, learnersNext }: ConfState): string {
  const parts = [`voters ${voters.join(' ')}`];
  if (votersOutgoing.length > 0) parts.push(`outgoing ${votersOutgoing.join(' ')}`);
  if (learners.length > 0) parts.push(`learners ${learners.join(' ')}`);
  if (learnersNext.length > 0) parts.push(`learners next ${learnersNext.join(' ')}`);
  return parts.join(', ');
}
