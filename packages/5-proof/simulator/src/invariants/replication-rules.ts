import { type Entry, type Message, MessageType, Role, TraceKind } from '@flotilla/raft-core';
import { digestOf } from '../observation/entry-register.js';
import { newestLeader, type ObservedGroup, type ObservedReplica } from '../observation/observed-state.js';
import { defineInvariant, type InvariantFactory } from './define-invariant.js';
import { missingQuorum } from './raft-values.js';

/** The events that set a replica's commit index. */
export const COMMIT_EVENTS: readonly TraceKind[] = [
  TraceKind.CommitAdvanced,
  TraceKind.SnapshotRestoreStarted,
  TraceKind.NodeStarted,
];

/**
 * A leader never overwrites or deletes entries, and appends only in its own term (Raft paper, figure 3, Leader
 * Append-Only). It starts with an entry of that term, which it needs to commit earlier entries (section 5.4.2) and to
 * serve reads (thesis, section 6.4).
 */
export const leaderAppendOnly: InvariantFactory = defineInvariant('leader-append-only', ({ onTrace, fail }) => {
  onTrace([TraceKind.SnapshotRestoreStarted], (replica, { snapshotIndex }) => {
    if (replica.isLeader) fail(`${replica.toString()} replaced its log by a snapshot at ${snapshotIndex}`);
  });
  onTrace([TraceKind.EntriesAppended], (replica, { firstIndex, entries }) => {
    const { isLeader, term, previousLastIndex } = replica;
    if (!isLeader) return;
    if (firstIndex !== previousLastIndex + 1) {
      fail(`${replica.toString()} replaced its log, which ended at ${previousLastIndex}, from ${firstIndex} on`);
    }
    const foreign = entries.find((entry) => entry.term !== term);
    if (foreign !== undefined) fail(`${replica.toString()} appended entry ${foreign.index} of term ${foreign.term}`);
  });
  onTrace([TraceKind.RoleChanged], (replica) => {
    const { isLeader, log, term } = replica;
    if (isLeader && log.termAt(log.lastIndex) !== term) {
      fail(`${replica.toString()} leads, and its log ends at ${log.lastIndex} with no entry of its own`);
    }
  });
});

/**
 * A follower changes its log and commit index only for a leader of its term, and never commits beyond the append it
 * received (Raft paper, figure 2, AppendEntries, rules 1 and 5). It acknowledges only entries of that leader's log. A
 * heartbeat's commit index never exceeds the follower's durable log.
 */
export const followsTheLeader: InvariantFactory = defineInvariant('follows-the-leader', (hooks) => {
  const { onTrace, onReplica, fail } = hooks;
  const lastReceived = new WeakMap<ObservedReplica, Message>();
  /** Returns the message that caused a follower's change. */
  const checkCause = (
    replica: ObservedReplica,
    did: string,
    index: number,
    types: MessageType[],
  ): Message | undefined => {
    if (!replica.isStarted || replica.role !== Role.Follower || index <= replica.group.foundingEntries)
      return undefined;
    const message = lastReceived.get(replica);
    if (message?.term === replica.term && types.includes(message.type)) return message;
    const last =
      message === undefined
        ? 'it has received no message'
        : `its last message came from node ${message.from} in term ${message.term}`;
    return fail(`${replica.toString()} ${did} up to ${index}, and ${last}`);
  };
  onTrace([TraceKind.MessageReceived], (replica, { message }) => {
    if (replica.isStarted) lastReceived.set(replica, message);
  });
  onTrace([TraceKind.EntriesAppended], (replica, { lastIndex }) => {
    checkCause(replica, 'appended entries', lastIndex, [MessageType.App]);
  });
  onTrace([TraceKind.SnapshotRestoreStarted], (replica, { snapshotIndex }) => {
    checkCause(replica, 'installed a snapshot', snapshotIndex, [MessageType.Snap]);
  });
  onTrace([TraceKind.CommitAdvanced], (replica, { commit }) => {
    const types = [MessageType.App, MessageType.Heartbeat, MessageType.Snap];
    const message = checkCause(replica, 'committed entries', commit, types);
    if (message === undefined || commit <= coveredBy(message)) return;
    fail(`${replica.toString()} committed up to ${commit} after a message that covers only ${coveredBy(message)}`);
  });
  onTrace([TraceKind.MessageSent], (leader, { message: { type, to, commit } }) => {
    if (!leader.isStarted || type !== MessageType.Heartbeat || commit === 0) return;
    const term = leader.group.committed.termAt(commit);
    if (term < 0 || leader.group.disks.get(to)?.holds(commit, term) === true) return;
    fail(`${leader.toString()} tells node ${to} that ${commit} is committed, which is not durable there`);
  });
  onReplica('message-leaves', (replica, { message: { type, reject, to, term, index } }) => {
    if (!replica.isStarted || type !== MessageType.AppResp || reject || replica.term !== term) return;
    for (const leader of replica.group.replicas.values()) {
      if (leader.nodeId !== to || !leader.isLeader || leader.term !== term) continue;
      const own = replica.log.termAt(index);
      const theirs = leader.log.termAt(index);
      if (index > leader.log.lastIndex || (own >= 0 && theirs >= 0 && own !== theirs)) {
        fail(`${replica.toString()} acknowledges entry ${index} of term ${own}, which the leader ${to} lacks`);
      }
    }
  });
});

/** The highest index that a message allows its receiver to commit. */
function coveredBy({ type, index, entries, commit, snapshot }: Message): number {
  if (type === MessageType.App) return Math.min(commit, index + entries.length);
  return type === MessageType.Heartbeat ? commit : (snapshot?.index ?? 0);
}

/**
 * Two logs that share an index and term are identical up to there (Raft paper, figure 3, Log Matching). This is checked
 * in memory, on writes, and after recovery. Terms never decrease along a log.
 */
export const logMatching: InvariantFactory = defineInvariant('log-matching', ({ onTrace, onWrite, fail }) => {
  const failAt = (replica: ObservedReplica, { index, term }: Entry, what: string): never =>
    fail(`${replica.toString()}: entry ${index} of term ${term} ${what}`);
  const checkEntries = (replica: ObservedReplica, entries: readonly Entry[]): void => {
    for (const entry of entries) {
      const previousTerm = replica.log.termAt(entry.index - 1);
      if (previousTerm > entry.term) failAt(replica, entry, `follows one of term ${previousTerm}`);
      const known = replica.group.entries.find(entry.index, entry.term);
      if (known === undefined) continue;
      if (known.digest !== digestOf(entry)) failAt(replica, entry, 'was seen before with other content');
      if (previousTerm >= 0 && known.previousTerm >= 0 && known.previousTerm !== previousTerm) {
        failAt(replica, entry, `follows one of term ${previousTerm}, and elsewhere one of ${known.previousTerm}`);
      }
    }
  };
  onTrace([TraceKind.EntriesAppended], (replica, { entries }) => checkEntries(replica, entries));
  onTrace([TraceKind.NodeStarted], (replica) => checkEntries(replica, replica.log.entries));
  onWrite((computer, { group, entries = [] }) => {
    const replica = computer.replicas.get(group);
    if (replica === undefined) return;
    for (const entry of entries) {
      if (replica.log.entryAt(entry.index) === entry) continue;
      const known = replica.group.entries.find(entry.index, entry.term);
      if (known === undefined) failAt(replica, entry, 'goes to the disk, and was never in a log');
      if (known?.digest !== digestOf(entry)) failAt(replica, entry, 'goes to the disk with other content than it has');
    }
  });
});

/**
 * A leader commits an index only if the entry is from its own term (Raft paper, section 5.4.2, figure 8) and durable on
 * a quorum, in both halves of a joint configuration. The observed disks show what is durable. No other replica
 * commits further than a leader has.
 */
export const commitOnQuorum: InvariantFactory = defineInvariant('commit-on-quorum', ({ onTrace, fail }) => {
  /** By group: the highest index that a leader committed. */
  const byLeaders = new Map<number, number>();
  onTrace(COMMIT_EVENTS, (replica, { kind }) => {
    const { group, commit, term, log, configuration } = replica;
    const committed = byLeaders.get(group.id) ?? 0;
    if (commit <= committed) return;
    if (kind === TraceKind.CommitAdvanced && replica.isLeader) {
      if (log.termAt(commit) !== term) {
        fail(`${replica.toString()} commits up to ${commit}, where its log has an entry of term ${log.termAt(commit)}`);
      }
      const few = missingQuorum(configuration, (id) => group.disks.get(id)?.holds(commit, term) === true);
      if (few !== undefined) fail(`${replica.toString()} commits entry ${commit}, and ${few} hold it durably`);
    } else if (commit > group.foundingEntries) {
      fail(`${replica.toString()} has committed up to ${commit}, and no leader committed more than ${committed}`);
    }
    byLeaders.set(group.id, commit);
  });
});

/**
 * Every leader of a later term has each committed entry in its log or snapshot (Raft paper, figure 3, Leader
 * Completeness). After an election only the last such entry is checked, since log matching implies the rest. A full
 * check covers all of them.
 */
export const leaderCompleteness: InvariantFactory = defineInvariant('leader-completeness', (hooks) => {
  const { onTrace, onCheck, fail } = hooks;
  const checkHas = (leader: ObservedReplica, index: number): void => {
    const { log, group } = leader;
    const [term, own] = [group.committed.termAt(index), log.termAt(index)];
    if (index <= log.baseIndex || term < 0 || own === term) return;
    const held = own < 0 ? `its log ends at ${log.lastIndex}` : `it has one of term ${own} there`;
    fail(`${leader.toString()} lacks the committed entry ${index} of term ${term}: ${held}`);
  };
  onTrace([TraceKind.RoleChanged], (replica) => {
    if (!replica.isLeader) return;
    const { committed } = replica.group;
    let index = committed.lastIndex;
    while (index > 0 && committed.saidIn(index) >= replica.term) index--;
    checkHas(replica, index);
  });
  onTrace([TraceKind.CommitAdvanced], ({ isLeader, group, term, commit }) => {
    if (!isLeader) return;
    for (const other of group.replicas.values()) if (other.isLeader && other.term > term) checkHas(other, commit);
  });
  onCheck(({ groups }) => {
    for (const group of groups.values()) {
      const leader = newestLeader(group);
      if (leader === undefined) continue;
      for (let index = leader.log.firstIndex; index <= group.committed.lastIndex; index++) {
        if (group.committed.saidIn(index) < leader.term) checkHas(leader, index);
      }
    }
  });
});

/**
 * While a replica runs, its commit index and applied index never decrease, and applied ≤ commit ≤ last index. Both may
 * be lower after a restart: the stored commit index is only a hint, and applying resumes after the snapshot.
 */
export const monotonicCommit: InvariantFactory = defineInvariant('monotonic-commit', ({ onTrace, fail }) => {
  onTrace(COMMIT_EVENTS, (replica) => {
    const { isStarted, commit, previousCommit, log } = replica;
    if (!isStarted) return;
    if (commit < previousCommit) {
      fail(`the commit index of ${replica.toString()} fell from ${previousCommit} to ${commit}`);
    }
    if (commit > log.lastIndex) {
      fail(`the commit index of ${replica.toString()} is ${commit}, and its log ends at ${log.lastIndex}`);
    }
  });
  onTrace([TraceKind.AppliedAdvanced], (replica) => {
    const { isStarted, commit, applied, previousApplied } = replica;
    if (!isStarted) return;
    if (applied < previousApplied) {
      fail(`the applied index of ${replica.toString()} fell from ${previousApplied} to ${applied}`);
    }
    if (applied > commit) fail(`${replica.toString()} applied ${applied}, and its commit index is ${commit}`);
  });
});

/**
 * A snapshot covers a prefix of the committed log: its index is committed and has its term. A replica only takes a
 * snapshot of entries that it has applied, and never compacts its log beyond its snapshot (Raft paper, section 7).
 */
export const snapshotOfCommitted: InvariantFactory = defineInvariant('snapshot-of-committed', (hooks) => {
  const { onTrace, onWrite, fail } = hooks;
  const checkPosition = ({ committed }: ObservedGroup, index: number, term: number, action: string): void => {
    const text = `${action} a snapshot at ${index} of term ${term}`;
    if (index > committed.lastIndex) fail(`${text}, and only ${committed.lastIndex} is committed`);
    const known = committed.termAt(index);
    if (index > 0 && known >= 0 && known !== term) fail(`${text}, where the entry of term ${known} was committed`);
  };
  onTrace([TraceKind.SnapshotRestoreStarted], (replica, { snapshotIndex, snapshotTerm }) => {
    checkPosition(replica.group, snapshotIndex, snapshotTerm, `${replica.toString()} installs`);
  });
  onWrite(({ name }, { group: id, snapshotMark, resetLog, compactTo }, { groups }) => {
    const group = groups.get(id);
    if (group === undefined) return;
    const replica = group.replicas.get(name);
    if (snapshotMark !== undefined) {
      const { index, term } = snapshotMark;
      checkPosition(group, index, term, `group ${id} on ${name} writes`);
      if (resetLog !== true && replica?.isStarted === true && index > replica.watermark) {
        fail(`${replica.toString()} took a snapshot at ${index}, and has applied up to ${replica.watermark}`);
      }
    }
    const mark = Math.max(snapshotMark?.index ?? 0, replica?.snapshotIndex ?? 0);
    if (compactTo !== undefined && replica !== undefined && compactTo > mark) {
      fail(`${replica.toString()} compacts its log up to ${compactTo}, and its snapshot is at ${mark}`);
    }
  });
});
