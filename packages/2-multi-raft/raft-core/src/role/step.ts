import { entriesSize } from '../log/entry-size.js';
import { MessageType, type Message } from '../message/message.js';
import { Role } from '../raw-node/ready.js';
import type { StepResult } from '../raw-node/step-result.js';
import { entriesApplied } from '../replication/applied.js';
import { writeStored } from '../replication/stored.js';
import { TraceKind } from '../trace/trace-kind.js';
import { stepCandidate } from './candidate.js';
import { firstCampaign, isInLease, handleVoteRequest, rejectVote, startElection } from './election.js';
import { stepFollower } from './follower.js';
import { stepLeader } from './leader.js';
import type { Raft } from './raft.js';
import { becomeFollower } from './transition.js';

/** Handles a message: first its term (Raft paper, figure 2, Rules for Servers, All Servers), then its content. */
export function step(raft: Raft, message: Message): StepResult {
  raft.trace?.({ kind: TraceKind.MessageReceived, id: raft.id, message });
  if (message.type === MessageType.StorageAppendResp) {
    writeStored(raft, message.term, message.index, message.logTerm, message.snapshot);
    return 'ok';
  }
  // Messages without a term are from this node itself, or forwarded to any leader.
  if (message.term !== 0 && message.term !== raft.term) {
    if (message.term < raft.term) {
      receiveLowerTerm(raft, message);
      return 'ok';
    }
    if (isInLease(raft, message)) return 'ok';
    receiveHigherTerm(raft, message);
  }
  switch (message.type) {
    case MessageType.Hup:
      startElection(raft, firstCampaign(raft));
      return 'ok';
    case MessageType.Vote:
    case MessageType.PreVote:
      handleVoteRequest(raft, message);
      return 'ok';
    case MessageType.StorageApplyResp:
      entriesApplied(raft, message.entries, entriesSize(message.entries));
      return 'ok';
    default:
      return stepRole(raft, message);
  }
}

function stepRole(raft: Raft, message: Message): StepResult {
  switch (raft.role) {
    case Role.Leader:
      return stepLeader(raft, message);
    case Role.Follower:
      return stepFollower(raft, message);
    default:
      return stepCandidate(raft, message);
  }
}

function receiveHigherTerm(raft: Raft, message: Message): void {
  const { type, from, term } = message;
  // A pre-vote never changes the term. A granted one is answered in the term that it asked about.
  if (type === MessageType.PreVote || (type === MessageType.PreVoteResp && !message.reject)) return;
  raft.trace?.({ kind: TraceKind.HigherTermReceived, id: raft.id, type, from, term: raft.term, messageTerm: term });
  const isLeader = type === MessageType.App || type === MessageType.Heartbeat || type === MessageType.Snap;
  becomeFollower(raft, term, isLeader ? from : 0);
}

function receiveLowerTerm(raft: Raft, message: Message): void {
  const { type, from, term } = message;
  const { checkQuorum, preVote } = raft.config;
  if ((checkQuorum || preVote) && (type === MessageType.Heartbeat || type === MessageType.App)) {
    // This node's term rose while it was partitioned, and the others ignore its votes during their lease. Only an
    // answer in the higher term makes the leader step down, so that this node can follow a new one.
    raft.acknowledge(from, 0);
  } else if (type === MessageType.PreVote) {
    // A pre-candidate with an old term must learn the current one, or it might campaign forever.
    rejectVote(raft, message);
  } else if (raft.trace !== undefined) {
    raft.trace({ kind: TraceKind.LowerTermIgnored, id: raft.id, type, from, term: raft.term, messageTerm: term });
  }
}
