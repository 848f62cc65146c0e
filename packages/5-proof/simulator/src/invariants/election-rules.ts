import { EntryType, type HardState, type Message, MessageType, NO_NODE, Role, TraceKind } from '@flotilla/raft-core';
import type { ObservedReplica } from '../observation/observed-state.js';
import { defineInvariant, type InvariantFactory } from './define-invariant.js';
import { candidateOf, hardStateText, isVoter, missingQuorum, voteText } from './raft-values.js';

/**
 * A term has at most one leader (Raft paper, figure 3, Election Safety), which is elected only once, even across
 * restarts. It needs the durable votes of a quorum, in both halves of a joint configuration.
 */
export const electionSafety: InvariantFactory = defineInvariant('election-safety', ({ onTrace, fail }) => {
  /** By group and term. */
  const leaders = new Map<string, string>();
  onTrace([TraceKind.RoleChanged], (replica) => {
    const { role, configuration, term, nodeId, group, computer, life } = replica;
    if (role !== Role.Leader) return;
    const other = leaders.get(`${group.id}/${term}`);
    if (other !== undefined) fail(`${replica.toString()} was elected, but so was ${other}`);
    leaders.set(`${group.id}/${term}`, `the replica on ${computer.name} (node ${nodeId}, life ${life})`);
    const few = missingQuorum(configuration, (id) => group.disks.get(id)?.mayHaveVoted(term, nodeId) === true);
    if (few !== undefined) fail(`${replica.toString()} was elected, and ${few} have voted for it durably`);
  });
});

/**
 * A node votes for one candidate per term, including itself and across restarts (Raft paper, section 5.2). Votes are
 * counted on the wire.
 *
 * An old copy of a disk forgets the node's own campaigns. If no peer has voted in such a campaign, nobody can tell the
 * node of it. That vote does not count, since its candidate has ended and can win no election.
 *
 * The copy also forgets votes for peers. Without pre-votes, the node may then campaign in such a term before any peer
 * can tell it. A vote for itself counts only if it wins, so it must not win.
 */
export const oneVoteATerm: InvariantFactory = defineInvariant('one-vote-a-term', ({ on, onReplica, onTrace, fail }) => {
  /** By group, voter and term. */
  const candidates = new Map<string, number>();
  /** The computer of each campaign in which no peer has voted, by group, candidate and term. */
  const unanswered = new Map<string, string>();
  /** The computer of each vote for a peer, by group, voter and term. */
  const forPeers = new Map<string, string>();
  /** The votes for peers that an old copy may lack. */
  const forgotten = new Set<string>();
  on('node-ended', ({ node, how }) => {
    if (how !== 'put-back') return;
    for (const [key, computer] of unanswered) if (computer === node && unanswered.delete(key)) candidates.delete(key);
    for (const [key, computer] of forPeers) if (computer === node) forgotten.add(key);
  });
  onReplica('message-leaves', (replica, { message }) => {
    const candidate = candidateOf(message);
    if (candidate === NO_NODE) return;
    const { from, term } = message;
    const key = `${replica.group.id}/${from}/${term}`;
    if (candidate === from && forgotten.has(key)) return;
    const other = candidates.get(key) ?? candidate;
    if (other !== candidate) {
      fail(`${replica.toString()} votes in term ${term} for ${candidate}, and has voted for ${other}`);
    }
    if (candidate !== from) {
      unanswered.delete(`${replica.group.id}/${candidate}/${term}`);
      forPeers.set(key, replica.computer.name);
    } else if (!candidates.has(key)) unanswered.set(key, replica.computer.name);
    candidates.set(key, candidate);
  });
  onTrace([TraceKind.RoleChanged], (replica) => {
    const key = `${replica.group.id}/${replica.nodeId}/${replica.term}`;
    if (replica.role === Role.Leader && forgotten.has(key)) {
      fail(`${replica.toString()} was elected with its own vote, and has voted for ${candidates.get(key)}`);
    }
  });
});

/**
 * A replica's term never decreases, and its vote never changes within a term (Raft paper, figure 2), in memory or on
 * disk. Pre-votes change neither (thesis, section 9.6).
 */
export const monotonicTermAndVote: InvariantFactory = defineInvariant('monotonic-term-and-vote', (hooks) => {
  const { on, onTrace, onWrite, fail } = hooks;
  /** The last hard state that each computer wrote, by group. */
  const written = new Map<string, Map<number, HardState>>();
  const checkVote = (replica: ObservedReplica): void => {
    const { term, previousTerm, vote, previousVote } = replica;
    if (term === previousTerm && previousVote !== NO_NODE && vote !== previousVote) {
      fail(`${replica.toString()} had voted for ${previousVote}, and now its vote is ${voteText(vote)}`);
    }
  };
  onTrace([TraceKind.RoleChanged], (replica) => {
    const { isStarted, term, previousTerm, vote, previousVote, role } = replica;
    if (!isStarted) return;
    if (role === Role.PreCandidate && (term !== previousTerm || vote !== previousVote)) {
      const before = `came from term ${previousTerm} with its vote for ${voteText(previousVote)}`;
      fail(`${replica.toString()} only asks whether it would get votes, and ${before}`);
    }
    if (term < previousTerm) fail(`the term of ${replica.toString()} fell from ${previousTerm}`);
    checkVote(replica);
  });
  onTrace([TraceKind.VoteCast], (replica, { type }) => {
    if (replica.isStarted && type === MessageType.Vote) checkVote(replica);
  });
  on('recovered', ({ node, groups }) => {
    written.set(node, new Map(groups.map(({ group, hardState }) => [group, hardState])));
  });
  onWrite(({ name }, { group, hardState, removed }) => {
    const states = written.get(name) ?? new Map<number, HardState>();
    written.set(name, states);
    if (removed === true) states.delete(group);
    if (hardState === undefined) return;
    const before = states.get(group) ?? hardState;
    states.set(group, hardState);
    const { term, vote, commit } = hardState;
    const changesVote = term === before.term && before.vote !== NO_NODE && vote !== before.vote;
    if (term < before.term || changesVote || commit < before.commit) {
      fail(`what ${name} writes of group ${group}, ${hardStateText(hardState)}, takes back ${hardStateText(before)}`);
    }
  });
});

/**
 * Votes and pre-votes only go to candidates whose log is at least as up to date as the voter's (Raft paper, section
 * 5.4.1).
 */
export const votesForCompleteLogs: InvariantFactory = defineInvariant('votes-for-complete-logs', (hooks) => {
  hooks.onTrace([TraceKind.VoteCast], (replica, { candidateTerm, candidateIndex, from }) => {
    if (!replica.isStarted) return;
    const { lastIndex } = replica.log;
    const lastTerm = replica.log.termAt(lastIndex);
    if (candidateTerm > lastTerm || (candidateTerm === lastTerm && candidateIndex >= lastIndex)) return;
    const vote = `votes for ${from}, whose log ends at ${candidateIndex} in term ${candidateTerm}`;
    hooks.fail(`${replica.toString()} ${vote}; its own ends at ${lastIndex} in term ${lastTerm}`);
  });
});

/**
 * A replica adopts any higher term that it receives (Raft paper, section 5.1). The exceptions are pre-votes, and vote
 * requests while its leader is active (thesis, section 4.2.3).
 */
export const yieldsToHigherTerms: InvariantFactory = defineInvariant('yields-to-higher-terms', ({ onTrace, fail }) => {
  /** The message with a higher term that a replica has just received. */
  const received = new WeakMap<ObservedReplica, Message>();
  onTrace([TraceKind.VoteIgnoredInLease], (replica) => received.delete(replica));
  onTrace([TraceKind.MessageReceived, TraceKind.MessageSent], (replica) => {
    const message = received.get(replica);
    if (message === undefined) return;
    received.delete(replica);
    if (replica.term < message.term) {
      fail(`${replica.toString()} heard of term ${message.term} from ${message.from}, and stays in its own`);
    }
  });
  onTrace([TraceKind.MessageReceived], (replica, { message }) => {
    if (message.term > replica.term && carriesSenderTerm(message)) received.set(replica, message);
  });
});

/** Whether the sender is in the message's term. A pre-vote names a term that has not begun. */
function carriesSenderTerm({ type, reject }: Message): boolean {
  return type === MessageType.PreVoteResp ? reject : type !== MessageType.PreVote;
}

/** Only a leader sends these. */
const LEADER_MESSAGES: ReadonlySet<MessageType> = new Set([
  MessageType.App,
  MessageType.Heartbeat,
  MessageType.Snap,
  MessageType.TimeoutNow,
]);

/**
 * In each term, only one process sends leader messages. hashicorp/raft's fuzz tests check the same. This finds two
 * leaders even if neither reports its role.
 */
export const oneAppendSenderATerm: InvariantFactory = defineInvariant('one-append-sender-a-term', (hooks) => {
  /** By group and term. */
  const senders = new Map<string, string>();
  hooks.onTrace([TraceKind.MessageSent], ({ group, life, computer }, { message: { type, term, from } }) => {
    if (!LEADER_MESSAGES.has(type)) return;
    const key = `term ${term} of group ${group.id}`;
    const sender = `node ${from} in life ${life} of ${computer.name}`;
    const other = senders.get(key);
    if (other === undefined) senders.set(key, sender);
    else if (other !== sender) hooks.fail(`in ${key} ${sender} sends as its leader, and ${other} has`);
  });
});

/**
 * A node campaigns only if it is a voter and has applied all membership changes that it knows to be committed
 * (etcd/raft #456). A leader steps down once it has applied its own removal.
 */
export const onlyVotersLead: InvariantFactory = defineInvariant('only-voters-lead', ({ onTrace, fail }) => {
  onTrace([TraceKind.RoleChanged], (replica) => {
    const { role, configuration, nodeId, log, applied, commit } = replica;
    if (role === Role.Follower) return;
    if (!isVoter(configuration, nodeId)) fail(`${replica.toString()} has no vote in its configuration`);
    for (let index = Math.max(applied + 1, log.firstIndex); index <= commit; index++) {
      if ((log.entryAt(index)?.type ?? EntryType.Normal) !== EntryType.Normal) {
        fail(`${replica.toString()} has not applied the committed change of membership at ${index}`);
      }
    }
  });
  onTrace([TraceKind.MessageSent], (replica, { message }) => {
    if (replica.isLeader && LEADER_MESSAGES.has(message.type) && !isVoter(replica.configuration, replica.nodeId)) {
      fail(`${replica.toString()} sends as leader, and has no vote in its configuration`);
    }
  });
});

/**
 * A leader transfers only to a voter that has its whole log durably, and appends nothing during the transfer (thesis,
 * section 3.10).
 */
export const orderlyTransfer: InvariantFactory = defineInvariant('orderly-transfer', ({ onTrace, fail }) => {
  const transferring = new WeakSet<ObservedReplica>();
  onTrace([TraceKind.TransferStarted], (replica) => transferring.add(replica));
  onTrace([TraceKind.TransferAborted, TraceKind.TransferEnded, TraceKind.RoleChanged], (replica) => {
    transferring.delete(replica);
  });
  onTrace([TraceKind.EntriesAppended], (replica, { firstIndex }) => {
    if (replica.isLeader && transferring.has(replica)) {
      fail(`${replica.toString()} appended ${firstIndex} while it hands over leadership`);
    }
  });
  onTrace([TraceKind.TimeoutNowSent], (leader, { to }) => {
    const { log, group, configuration } = leader;
    const text = `${leader.toString()} calls on ${to} to campaign`;
    if (!isVoter(configuration, to)) fail(`${text}, which has no vote`);
    if (group.disks.get(to)?.holds(log.lastIndex, log.termAt(log.lastIndex)) !== true) {
      fail(`${text}, which lacks entries up to ${log.lastIndex}`);
    }
  });
});
