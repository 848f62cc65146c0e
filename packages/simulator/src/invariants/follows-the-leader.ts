import { type Message, MessageType, Role, TraceKind } from '@flotilla/raft-core';
import type { Observation, ObservationKind } from '../observation/observation.js';
import type { ObservedCluster } from '../observation/observed-cluster.js';
import type { ObservedReplica } from '../observation/observed-state.js';
import { type Invariant, violated } from './invariant.js';

/**
 * A follower changes its log and commit index only for a leader of its term, and never commits beyond the append it
 * received (Raft paper, figure 2, AppendEntries, rules 1 and 5). It acknowledges only entries of that leader's log. A
 * heartbeat's commit index never exceeds the follower's durable log.
 */
export class FollowsTheLeader implements Invariant {
  readonly name = 'follows-the-leader';
  readonly hears: readonly (TraceKind | ObservationKind)[] = [
    TraceKind.MessageReceived,
    TraceKind.EntriesAppended,
    TraceKind.CommitAdvanced,
    TraceKind.SnapshotRestoreStarted,
    TraceKind.MessageSent,
    'message-leaves',
  ];
  /** The last message that each replica received. */
  readonly #handled = new WeakMap<ObservedReplica, Message>();

  observe(observation: Observation, { subject }: ObservedCluster): void {
    if (subject?.isStarted !== true) return;
    if (observation.kind === 'message-leaves') {
      const { message } = observation;
      if (message.type === MessageType.AppResp && !message.reject) this.#checkAcknowledged(subject, message);
    } else if (observation.kind === 'trace') {
      const { event } = observation;
      switch (event.kind) {
        case TraceKind.MessageReceived:
          this.#handled.set(subject, event.message);
          return;
        case TraceKind.MessageSent:
          if (event.message.type === MessageType.Heartbeat) this.#checkHeartbeat(subject, event.message);
          return;
        case TraceKind.EntriesAppended:
          return this.#checkCause(subject, 'appended entries', event.lastIndex, [MessageType.App]);
        case TraceKind.CommitAdvanced:
          return this.#checkCommit(subject, event.commit);
        case TraceKind.SnapshotRestoreStarted:
          return this.#checkCause(subject, 'installed a snapshot', event.snapshotIndex, [MessageType.Snap]);
        default:
      }
    }
  }

  #checkCause(replica: ObservedReplica, did: string, index: number, types: readonly MessageType[]): void {
    if (replica.role !== Role.Follower || index <= replica.group.foundingEntries) return;
    const message = this.#handled.get(replica);
    if (message !== undefined && message.term === replica.term && types.includes(message.type)) return;
    const last =
      message === undefined
        ? 'it has received no message'
        : `its last message came from node ${message.from} in term ${message.term}`;
    violated(this.name, `${replica.toString()} ${did} up to ${index}, and ${last}`);
  }

  #checkCommit(replica: ObservedReplica, commit: number): void {
    this.#checkCause(replica, 'committed entries', commit, [MessageType.App, MessageType.Heartbeat, MessageType.Snap]);
    const message = this.#handled.get(replica);
    if (replica.role !== Role.Follower || message === undefined || commit <= replica.group.foundingEntries) return;
    const covered = coveredBy(message);
    if (commit <= covered) return;
    violated(this.name, `${replica.toString()} committed up to ${commit} after a message that covers only ${covered}`);
  }

  #checkHeartbeat(leader: ObservedReplica, { to, commit }: Message): void {
    const { group } = leader;
    const committed = group.committed.termAt(commit);
    if (commit === 0 || committed < 0 || group.disks.get(to)?.holds(commit, committed) === true) return;
    violated(
      this.name,
      `${leader.toString()} tells node ${to} that ${commit} is committed, which is not durable there`,
    );
  }

  #checkAcknowledged(replica: ObservedReplica, { to, term, index }: Message): void {
    if (replica.term !== term) return;
    for (const leader of replica.group.replicas.values()) {
      if (leader.nodeId !== to || !leader.isLeader || leader.term !== term) continue;
      const own = replica.log.termAt(index);
      const theirs = leader.log.termAt(index);
      if (index > leader.log.lastIndex || (own >= 0 && theirs >= 0 && own !== theirs)) {
        violated(
          this.name,
          `${replica.toString()} acknowledges entry ${index} of term ${own}, which the leader ${to} lacks`,
        );
      }
    }
  }
}

/** The highest index that a message allows its receiver to commit. */
function coveredBy({ type, index, entries, commit, snapshot }: Message): number {
  switch (type) {
    case MessageType.App:
      return Math.min(commit, index + entries.length);
    case MessageType.Heartbeat:
      return commit;
    default:
      return snapshot?.index ?? 0;
  }
}
