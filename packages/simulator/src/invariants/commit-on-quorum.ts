import { TraceKind } from '@flotilla/raft-core';
import type { Observation } from '../observation/observation.js';
import type { ObservedCluster } from '../observation/observed-cluster.js';
import type { ObservedReplica } from '../observation/observed-state.js';
import { halvesOf, holdersOf, list } from './election-safety.js';
import { type Invariant, violated } from './invariant.js';

/**
 * A leader commits an index only if the entry is from its own term (Raft paper, section 5.4.2, figure 8) and durable on
 * a quorum, in both halves of a joint configuration. The observed disks show what is durable. No other replica
 * commits further than a leader has.
 */
export class CommitOnQuorum implements Invariant {
  readonly name = 'commit-on-quorum';
  readonly hears: readonly TraceKind[] = [
    TraceKind.CommitAdvanced,
    TraceKind.SnapshotRestoreStarted,
    TraceKind.NodeStarted,
  ];
  /** By group: the highest index that a leader committed. */
  readonly #byLeaders = new Map<number, number>();

  observe(observation: Observation, { subject }: ObservedCluster): void {
    if (observation.kind !== 'trace' || subject === undefined) return;
    const { group, commit } = subject;
    const committed = this.#byLeaders.get(group.id) ?? 0;
    if (commit <= committed) return;
    if (observation.event.kind === TraceKind.CommitAdvanced && subject.isLeader) {
      this.#checkLeader(subject);
    } else if (commit > group.foundingEntries) {
      violated(
        this.name,
        `${subject.toString()} has committed up to ${commit}, and no leader committed more than ${committed}`,
      );
    }
    this.#byLeaders.set(group.id, commit);
  }

  #checkLeader(leader: ObservedReplica): void {
    const { group, commit, term, log, configuration } = leader;
    const entryTerm = log.termAt(commit);
    if (entryTerm !== term) {
      violated(
        this.name,
        `${leader.toString()} commits up to ${commit}, where its log has an entry of term ${entryTerm}`,
      );
    }
    for (const half of halvesOf(configuration)) {
      const holders = holdersOf(group, half, commit, term);
      if (holders.length * 2 > half.length) continue;
      const durable = `only ${list(holders)} of ${list(half)} hold it durably`;
      violated(this.name, `${leader.toString()} commits entry ${commit}, and ${durable}`);
    }
  }
}
