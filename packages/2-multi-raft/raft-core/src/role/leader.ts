import { ownEntries, proposeAsLeader } from '../replication/proposal.js';
import { MessageType, type Message } from '../message/message.js';
import type { StepResult } from '../raw-node/step-result.js';
import { answerConfirmedReads, readAsLeader, releasePostponedReads } from '../read-index/read-index.js';
import { broadcastAppend, maybeCommit, sendAllPending, sendAppend } from '../replication/append.js';
import { broadcastHeartbeat } from '../replication/heartbeat.js';
import { TraceKind } from '../trace/trace-kind.js';
import { ProgressState, type Progress } from '../tracker/progress.js';
import { checkQuorum } from './check-quorum.js';
import { continueTransfer, startTransfer } from './leadership-transfer.js';
import type { Raft } from './raft.js';

/** Handles a message on a leader. It has this node's term or none. */
export function stepLeader(raft: Raft, message: Message): StepResult {
  switch (message.type) {
    case MessageType.Prop: {
      const { entries, hasConfChange } = ownEntries(raft, message.entries);
      return proposeAsLeader(raft, entries, hasConfChange).refusal === undefined ? 'ok' : 'proposal-dropped';
    }
    case MessageType.ReadIndex:
      readAsLeader(raft, message);
      return 'ok';
    case MessageType.Beat:
      broadcastHeartbeat(raft);
      return 'ok';
    case MessageType.CheckQuorum:
      checkQuorum(raft);
      return 'ok';
    case MessageType.ForgetLeader:
      return 'ok';
    default:
      return stepForPeer(raft, message);
  }
}

function stepForPeer(raft: Raft, message: Message): StepResult {
  const peer = raft.tracker.find(message.from);
  if (peer === undefined) {
    raft.trace?.({ kind: TraceKind.ProgressMissing, id: raft.id, from: message.from });
    return 'ok';
  }
  switch (message.type) {
    case MessageType.AppResp:
      return receiveAppendResponse(raft, peer, message);
    case MessageType.HeartbeatResp:
      return receiveHeartbeatResponse(raft, peer, message.context);
    case MessageType.SnapStatus:
      snapshotReported(raft, peer, !message.reject);
      return 'ok';
    case MessageType.Unreachable:
      peerUnreachable(raft, peer);
      return 'ok';
    case MessageType.TransferLeader:
      startTransfer(raft, peer);
      return 'ok';
    default:
      return 'ok';
  }
}

function receiveAppendResponse(raft: Raft, peer: Progress, message: Message): StepResult {
  if (!message.reject && message.index > raft.log.lastIndex) return 'beyond-log';
  peer.recentActive = true;
  if (message.reject) {
    appendRejected(raft, peer, message);
  } else {
    appendAcknowledged(raft, peer, message.index);
  }
  return 'ok';
}

/**
 * Handles a rejected append: the logs differ before it. Probes further back, skipping all terms that cannot match (Raft
 * paper, section 5.3).
 */
function appendRejected(raft: Raft, peer: Progress, message: Message): void {
  const { index, rejectHint, logTerm } = message;
  raft.trace?.({
    kind: TraceKind.AppendRejectionReceived,
    id: raft.id,
    from: peer.id,
    index,
    hintIndex: rejectHint,
    hintTerm: logTerm,
  });
  // Up to the hint, the follower has no entry with a term above `logTerm`, so the logs cannot match at such an entry.
  const hint =
    logTerm > 0 ? raft.log.findConflictByTerm(Math.min(rejectHint, raft.log.lastIndex), logTerm) : rejectHint;
  if (!peer.retreat(index, hint)) return;
  raft.trace?.({ kind: TraceKind.ProgressDecreased, id: raft.id, progress: peer.status() });
  if (peer.state === ProgressState.Replicate) peer.becomeProbe();
  sendAppend(raft, peer);
}

function appendAcknowledged(raft: Raft, peer: Progress, index: number): void {
  // A probed peer that acknowledges a known index has been found nevertheless.
  const isFound = peer.state === ProgressState.Probe && peer.match === index;
  if (!peer.acknowledge(index) && !isFound) return;
  advanceState(raft, peer, index);
  const isSelf = peer.id === raft.id;
  if (maybeCommit(raft)) {
    releasePostponedReads(raft);
    broadcastAppend(raft);
  } else if (!isSelf && peer.canRaiseCommit(raft.log.commit)) {
    sendAppend(raft, peer);
  }
  if (isSelf) return;
  sendAllPending(raft, peer);
  continueTransfer(raft, peer);
}

function advanceState(raft: Raft, peer: Progress, index: number): void {
  switch (peer.state) {
    case ProgressState.Probe:
      peer.becomeReplicate();
      break;
    case ProgressState.Snapshot:
      // Wherever the peer got its snapshot, the log can continue from there.
      if (peer.match + 1 < raft.log.firstIndex) break;
      raft.trace?.({ kind: TraceKind.SnapshotRecovered, id: raft.id, progress: peer.status() });
      peer.becomeProbe();
      peer.becomeReplicate();
      break;
    default:
      peer.inflights.freeUpTo(index);
  }
}

function receiveHeartbeatResponse(raft: Raft, peer: Progress, context: number): StepResult {
  if (context > raft.reads.lastPosition) return 'beyond-log';
  peer.recentActive = true;
  peer.flowPaused = false;
  // Also send to a probed peer that has everything: its answer ends the probing.
  if (peer.match < raft.log.lastIndex || peer.state === ProgressState.Probe) sendAppend(raft, peer);
  if (context > 0 && raft.config.readOnly === 'safe') {
    if (peer.readAck < context) peer.readAck = context;
    answerConfirmedReads(raft);
  }
  return 'ok';
}

/**
 * Handles the host's report about a snapshot. In either case the next append waits for a response, or for that to a
 * heartbeat.
 */
function snapshotReported(raft: Raft, peer: Progress, succeeded: boolean): void {
  if (peer.state !== ProgressState.Snapshot) return;
  // After a failure, the peer's state is unknown.
  if (!succeeded) peer.pendingSnapshot = 0;
  peer.becomeProbe();
  raft.trace?.({ kind: TraceKind.SnapshotReported, id: raft.id, succeeded, progress: peer.status() });
  peer.flowPaused = true;
}

/** Goes back to probing, since appends in flight were probably lost. */
function peerUnreachable(raft: Raft, peer: Progress): void {
  if (peer.state === ProgressState.Replicate) peer.becomeProbe();
  raft.trace?.({ kind: TraceKind.PeerUnreachable, id: raft.id, progress: peer.status() });
}
