import { TraceKind } from '../trace/trace-kind.js';
import type { Raft } from './raft.js';
import { becomeFollower } from './transition.js';

/**
 * Makes a leader step down if it has not heard from a quorum for an election timeout (thesis, section 6.2), so that its
 * clients look for another one. Then clears all activity marks but its own for the next round.
 */
export function checkQuorum(raft: Raft): void {
  if (!raft.tracker.quorumActive()) {
    raft.trace?.({ kind: TraceKind.QuorumLost, id: raft.id, term: raft.term });
    becomeFollower(raft, raft.term, 0);
  }
  for (const progress of raft.tracker.progress) {
    if (progress.id !== raft.id) progress.recentActive = false;
  }
}
