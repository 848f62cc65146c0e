import type { TraceSink } from '@flotilla/raft-core';
import type { StateMachine } from '../state-machine.js';
import type { GroupLog } from './group-log.js';
import type { GroupObserver } from './group-observer.js';
import type { GroupLimits, GroupRules, GroupTiming } from './group-options.js';
import type { RequestsHost } from './group-requests.js';
import type { Group } from './group.js';
import type { HostAliveness } from './quiescence.js';

/** What a group needs from the set that holds it. */
export interface GroupHost extends RequestsHost {
  /** The group has work for the next turn. */
  wake(group: Group): void;
  /** The group's clock stopped, or runs again. */
  clockChanged(group: Group): void;
  /** Writes the hard state even if only its commit index has changed. The loop reports when it is durable. */
  persistCommit(group: Group): void;
  readonly observer: Required<GroupObserver>;
}

/** Options for a `Group`. */
export interface GroupOptions {
  readonly group: number;
  readonly incarnation: number;
  readonly nodeId: number;
  readonly log: GroupLog;
  /** Restored from the log's snapshot, if there is one. */
  readonly machine: StateMachine;
  /** Voters of a group that starts with an empty log; undefined where the log, or the leader, knows. */
  readonly founders: readonly number[] | undefined;
  readonly timing: GroupTiming;
  readonly rules: GroupRules;
  readonly limits: GroupLimits;
  /** Length of a tick, for the texts of errors. */
  readonly tickMs: number;
  /** Uniform in [0, 1). */
  readonly random: () => number;
  /** This node's monotonic clock, ms. */
  readonly now: () => number;
  /** Without it an idle group's clock never stops. */
  readonly hosts: HostAliveness | undefined;
  readonly mayVote: ((group: number, lastIndex: number) => boolean) | undefined;
  readonly host: GroupHost;
  /** Receives the core's trace events. Without it, none are created. */
  readonly trace: TraceSink | undefined;
}
