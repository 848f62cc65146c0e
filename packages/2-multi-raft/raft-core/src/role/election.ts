import { allVoters } from '../conf-change/configuration.js';
import { EntryType, type Entry } from '../log/entry.js';
import { rejection, scalarMessage } from '../message/create.js';
import { MessageType, type Message } from '../message/message.js';
import { Role } from '../raw-node/ready.js';
import { TraceKind } from '../trace/trace-kind.js';
import type { Raft } from './raft.js';
import { becomeCandidate, becomePreCandidate } from './transition.js';

/** Why a node campaigns: to find out whether it could win, to win, or because the leader asked it to. */
export type Campaign = 'pre-election' | 'election' | 'transfer';

/** `context` of a Vote during a leadership transfer, which is granted despite a lease. */
const TRANSFER_CONTEXT = 1;

/** Starts a campaign if this node may: at the end of its election timeout, or for the host. */
export function startElection(raft: Raft, campaignType: Campaign): void {
  if (raft.role === Role.Leader) return ignoreCampaign(raft, 'already-leader');
  if (!raft.promotable) return ignoreCampaign(raft, 'unpromotable');
  // A committed membership change that is not applied yet may have removed this voter.
  if (raft.log.hasUnapplied(isConfChange)) return ignoreCampaign(raft, 'pending-conf-change');
  raft.trace?.({ kind: TraceKind.ElectionStarted, id: raft.id, term: raft.term });
  campaign(raft, campaignType);
}

/** The first campaign after an election timeout. */
export function firstCampaign(raft: Raft): Campaign {
  return raft.config.preVote ? 'pre-election' : 'election';
}

/** Requests votes from all voters, including this node. */
export function campaign(raft: Raft, campaignType: Campaign): void {
  const isPreVote = campaignType === 'pre-election';
  if (isPreVote) becomePreCandidate(raft);
  else becomeCandidate(raft);
  // A pre-vote asks about the next term, which has not begun.
  const term = isPreVote ? raft.term + 1 : raft.term;
  const type = isPreVote ? MessageType.PreVote : MessageType.Vote;
  const context = campaignType === 'transfer' ? TRANSFER_CONTEXT : 0;
  const { lastIndex, lastTerm } = raft.log;
  for (const id of allVoters(raft.tracker.configuration)) {
    if (id === raft.id) {
      // This node's own vote counts once it is durable, like any other.
      raft.sendAfterAppend(scalarMessage(responseType(type), id, raft.id, term, 0, 0, 0, 0));
      continue;
    }
    raft.trace?.({
      kind: TraceKind.VoteRequested,
      id: raft.id,
      type,
      to: id,
      term: raft.term,
      lastIndex,
      lastTerm,
    });
    raft.send(scalarMessage(type, id, raft.id, term, lastTerm, lastIndex, 0, context));
  }
}

/**
 * Decides about a vote or pre-vote (Raft paper, figure 2, RequestVote). Learners vote too: a candidate that asks one
 * knows a newer configuration, in which it is a voter.
 */
export function handleVoteRequest(raft: Raft, message: Message): void {
  const { type, from } = message;
  const isPreVote = type === MessageType.PreVote;
  const canVote =
    raft.vote === from || (raft.vote === 0 && raft.leader === 0) || (isPreVote && message.term > raft.term);
  if (!canVote || !raft.log.isUpToDate(message.index, message.logTerm)) return rejectVote(raft, message);
  traceVote(raft, TraceKind.VoteCast, message);
  // Answer in the term of the request, which is ahead of ours for a pre-vote.
  raft.sendAfterAppend(scalarMessage(responseType(type), from, raft.id, message.term, 0, 0, 0, 0));
  if (isPreVote) return;
  raft.electionElapsed = 0;
  raft.vote = from;
}

/** Rejects a vote or pre-vote in this node's term, so that a candidate with an old term learns of it. */
export function rejectVote(raft: Raft, message: Message): void {
  traceVote(raft, TraceKind.VoteRejected, message);
  raft.sendAfterAppend(rejection(responseType(message.type), message.from, raft.id, raft.term, 0, 0, 0));
}

/**
 * Whether to ignore a vote request, including its term, because this node heard from a leader within an election
 * timeout. Removed servers must not disrupt the cluster (thesis, section 4.2.3). Never during a transfer, which the
 * leader itself started.
 */
export function isInLease(raft: Raft, message: Message): boolean {
  if (message.type !== MessageType.Vote && message.type !== MessageType.PreVote) return false;
  if (!raft.config.checkQuorum || message.context === TRANSFER_CONTEXT) return false;
  if (raft.leader === 0 || raft.electionElapsed >= raft.config.electionTicks) return false;
  traceVote(raft, TraceKind.VoteIgnoredInLease, message);
  return true;
}

/** The response type for Vote or PreVote. */
function responseType(type: MessageType): MessageType {
  return type === MessageType.PreVote ? MessageType.PreVoteResp : MessageType.VoteResp;
}

function isConfChange(entry: Entry): boolean {
  return entry.type !== EntryType.Normal;
}

function ignoreCampaign(raft: Raft, reason: 'already-leader' | 'unpromotable' | 'pending-conf-change'): void {
  raft.trace?.({ kind: TraceKind.CampaignIgnored, id: raft.id, reason, term: raft.term });
}

function traceVote(
  raft: Raft,
  kind: typeof TraceKind.VoteCast | typeof TraceKind.VoteRejected | typeof TraceKind.VoteIgnoredInLease,
  message: Message,
): void {
  if (raft.trace === undefined) return;
  const decision = {
    id: raft.id,
    type: message.type,
    from: message.from,
    lastTerm: raft.log.lastTerm,
    lastIndex: raft.log.lastIndex,
    vote: raft.vote,
    term: raft.term,
    candidateTerm: message.logTerm,
    candidateIndex: message.index,
  };
  if (kind === TraceKind.VoteIgnoredInLease) {
    raft.trace({ ...decision, kind, remainingTicks: raft.config.electionTicks - raft.electionElapsed });
  } else {
    raft.trace({ ...decision, kind });
  }
}
