import { type Message, MessageType, TraceKind } from '@flotilla/raft-core';
import type { Observation } from '../observation/observation.js';
import type { ObservedCluster } from '../observation/observed-cluster.js';
import type { ObservedReplica } from '../observation/observed-state.js';
import { type Invariant, violated } from './invariant.js';

/**
 * Votes and pre-votes only go to candidates whose log is at least as up to date as the voter's (Raft paper, section
 * 5.4.1).
 */
export class VotesForCompleteLogs implements Invariant {
  readonly name = 'votes-for-complete-logs';
  readonly hears: readonly TraceKind[] = [TraceKind.VoteCast];

  observe(observation: Observation, { subject }: ObservedCluster): void {
    if (observation.kind !== 'trace' || subject?.isStarted !== true) return;
    const { event } = observation;
    if (event.kind !== TraceKind.VoteCast) return;
    const { candidateTerm, candidateIndex, from } = event;
    const { lastIndex } = subject.log;
    const lastTerm = subject.log.termAt(lastIndex);
    if (candidateTerm > lastTerm || (candidateTerm === lastTerm && candidateIndex >= lastIndex)) return;
    const theirs = `ends at ${candidateIndex} in term ${candidateTerm}`;
    violated(
      this.name,
      `${subject.toString()} votes for ${from}, whose log ${theirs}; its own ends at ${lastIndex} in term ${lastTerm}`,
    );
  }
}

/**
 * A replica adopts any higher term that it receives (Raft paper, section 5.1). The exceptions are pre-votes, and vote
 * requests while its leader is active (thesis, section 4.2.3).
 */
export class YieldsToHigherTerms implements Invariant {
  readonly name = 'yields-to-higher-terms';
  readonly hears: readonly TraceKind[] = [
    TraceKind.MessageReceived,
    TraceKind.MessageSent,
    TraceKind.VoteIgnoredInLease,
  ];
  /** The higher term that a replica has just received. */
  readonly #received = new WeakMap<ObservedReplica, Message>();

  observe(observation: Observation, { subject }: ObservedCluster): void {
    if (observation.kind !== 'trace' || subject === undefined) return;
    const { event } = observation;
    if (event.kind === TraceKind.VoteIgnoredInLease) {
      this.#received.delete(subject);
      return;
    }
    const heard = this.#received.get(subject);
    if (heard !== undefined) {
      this.#received.delete(subject);
      if (subject.term < heard.term) {
        violated(
          this.name,
          `${subject.toString()} heard of term ${heard.term} from ${heard.from}, and stays in its own`,
        );
      }
    }
    if (
      event.kind === TraceKind.MessageReceived &&
      event.message.term > subject.term &&
      carriesSenderTerm(event.message)
    ) {
      this.#received.set(subject, event.message);
    }
  }
}

/** Whether the sender is in the message's term. A pre-vote names a term that has not begun. */
function carriesSenderTerm({ type, reject }: Message): boolean {
  switch (type) {
    case MessageType.PreVote:
      return false;
    case MessageType.PreVoteResp:
      return reject;
    default:
      return true;
  }
}
