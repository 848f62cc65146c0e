import { createMessage } from '../message/create.js';
import { MessageType, type Message } from '../message/message.js';
import { broadcastHeartbeat } from '../replication/heartbeat.js';
import type { Raft } from '../role/raft.js';

/**
 * Handles a request for a read index (thesis, section 6.4) from this host or a follower. Before the first commit of its
 * term, a leader does not know what earlier leaders have committed. That holds for a single voter too, since its stored
 * commit index may be behind.
 */
export function readAsLeader(raft: Raft, request: Message): void {
  if (raft.committedInTerm) startRead(raft, request);
  else raft.postponedReads.push(request);
}

/** Starts the reads that waited for the first commit of the term. */
export function releasePostponedReads(raft: Raft): void {
  const { postponedReads } = raft;
  if (postponedReads.length === 0 || !raft.committedInTerm) return;
  raft.postponedReads = [];
  for (const request of postponedReads) startRead(raft, request);
}

/** Answers the reads that a quorum has confirmed. */
export function answerConfirmedReads(raft: Raft): void {
  for (const { request, index } of raft.reads.confirmTo(raft.tracker.confirmedReads())) {
    answerRead(raft, request, index);
  }
}

function startRead(raft: Raft, request: Message): void {
  // True only if this node is the one voter. A leader that was removed must ask the remaining voter.
  const isAlone = raft.tracker.isSingleton && raft.tracker.configuration.voters[0] === raft.id;
  if (isAlone || raft.config.readOnly === 'lease-based') {
    answerRead(raft, request, raft.log.commit);
    return;
  }
  const position = raft.reads.add(request, raft.log.commit);
  const own = raft.tracker.find(raft.id);
  if (own !== undefined) own.readAck = position;
  broadcastHeartbeat(raft);
  // Both halves of a joint configuration may consist of this one voter; then nobody else can confirm.
  answerConfirmedReads(raft);
}

function answerRead(raft: Raft, request: Message, index: number): void {
  const { from, context } = request;
  if (from === 0 || from === raft.id) {
    raft.confirmRead(index, context);
  } else {
    const type = MessageType.ReadIndexResp;
    raft.send(createMessage({ type, to: from, from: raft.id, term: raft.term, index, context }));
  }
}
