import { invariant } from '../invariant.js';
import { EntryType, NO_BYTES } from '../log/entry.js';
import { Role } from '../raw-node/ready.js';
import { appendOwnEntries } from '../replication/own-entries.js';
import { TraceKind } from '../trace/trace-kind.js';
import type { Raft } from './raft.js';

/** Follows `leader` in `term`. 0: the leader is unknown. */
export function becomeFollower(raft: Raft, term: number, leader: number): void {
  reset(raft, term);
  raft.leader = leader;
  enter(raft, Role.Follower);
}

/** Enters the next term and votes for itself (Raft paper, section 5.2). */
export function becomeCandidate(raft: Raft): void {
  invariant(raft.role !== Role.Leader, () => `leader ${raft.id} cannot become a candidate in term ${raft.term}`);
  reset(raft, raft.term + 1);
  raft.vote = raft.id;
  enter(raft, Role.Candidate);
}

/** Starts a pre-vote, which changes neither term nor vote (thesis, section 9.6). */
export function becomePreCandidate(raft: Raft): void {
  invariant(raft.role !== Role.Leader, () => `leader ${raft.id} cannot become a pre-candidate in term ${raft.term}`);
  raft.tracker.resetVotes();
  raft.leader = 0;
  enter(raft, Role.PreCandidate);
}

/**
 * Becomes leader and appends an empty entry, so that entries of earlier terms can be committed (Raft paper, section
 * 5.4.2).
 */
export function becomeLeader(raft: Raft): void {
  invariant(raft.role !== Role.Follower, () => `follower ${raft.id} cannot become leader of term ${raft.term}`);
  reset(raft, raft.term);
  raft.leader = raft.id;
  raft.role = Role.Leader;
  const own = raft.tracker.find(raft.id);
  if (own !== undefined) {
    own.becomeReplicate();
    own.recentActive = true;
  }
  // There may be a change of membership in the tail; rather than look for it, wait for the whole tail.
  raft.pendingConfIndex = raft.log.lastIndex;
  const entry = { term: raft.term, index: raft.log.lastIndex + 1, type: EntryType.Normal, data: NO_BYTES };
  appendOwnEntries(raft, [entry]);
  enter(raft, Role.Leader);
}

/** Aborts a leadership transfer; this node stays leader. */
export function abortTransfer(raft: Raft): void {
  raft.transferee = 0;
}

/** Restarts the election clock with a new timeout. */
function resetElectionTimeout(raft: Raft): void {
  const { electionTicks, electionJitter } = raft.config;
  const jitter = electionJitter(electionTicks);
  invariant(
    Number.isInteger(jitter) && jitter >= 0 && jitter < electionTicks,
    () => `election jitter must be an integer in [0, ${electionTicks}), got ${jitter}`,
  );
  raft.electionElapsed = 0;
  raft.randomizedElectionTicks = electionTicks + jitter;
}

function reset(raft: Raft, term: number): void {
  if (raft.term !== term) {
    raft.term = term;
    raft.vote = 0;
  }
  raft.leader = 0;
  raft.heartbeatElapsed = 0;
  resetElectionTimeout(raft);
  abortTransfer(raft);
  raft.tracker.resetVotes();
  const last = raft.log.lastIndex;
  for (const progress of raft.tracker.progress) {
    progress.reset(progress.id === raft.id ? last : 0, last + 1);
  }
  raft.pendingConfIndex = 0;
  raft.uncommittedBytes = 0;
  raft.reads.reset();
  raft.postponedReads = [];
}

function enter(raft: Raft, role: Role): void {
  raft.role = role;
  if (raft.trace !== undefined) {
    const { id, term, vote, leader } = raft;
    raft.trace({ kind: TraceKind.RoleChanged, id, role, term, vote, leader });
  }
}
