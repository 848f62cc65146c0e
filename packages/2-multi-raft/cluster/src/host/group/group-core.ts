import { RawNode, type TraceSink } from '@flotilla/raft-core';
import type { StateMachine } from '../state-machine.js';
import type { AppliedWatermark } from './applied-watermark.js';
import type { GroupLog } from './group-log.js';
import type { GroupLimits, GroupRules, GroupTiming } from './group-options.js';
import type { LivenessSource } from './quiescence.js';

/** Options for a `Group`. */
export interface GroupOptions {
  readonly group: number;
  readonly incarnation: number;
  readonly nodeId: number;
  readonly log: GroupLog;
  /** Restored from the log's snapshot, if there is one. */
  readonly machine: StateMachine;
  /** That of a stopped replica which this one succeeds. The machine is then in the state at its index. */
  readonly watermark?: AppliedWatermark | undefined;
  /** Voters of a group that starts with an empty log; undefined if they come from the log or the leader. */
  readonly founders: readonly number[] | undefined;
  readonly timing: GroupTiming;
  readonly rules: GroupRules;
  readonly limits: GroupLimits;
  /** Length of a tick, in ms. */
  readonly tickMs: number;
  /** Uniform in [0, 1). */
  readonly random: () => number;
  /** This node's monotonic clock, ms. */
  readonly now: () => number;
  /** Without it, an idle group never quiesces. */
  readonly hosts: LivenessSource | undefined;
  readonly mayVote: ((group: number, lastIndex: number) => boolean) | undefined;
  /** Receives the core's trace events. Without it, none are created. */
  readonly trace: TraceSink | undefined;
}

/**
 * Creates the Raft core of a group over its recovered log, with asynchronous writes and without proposal forwarding.
 */
export function groupCore(options: GroupOptions): RawNode {
  const { log, limits, timing, rules, random } = options;
  return new RawNode({
    id: options.nodeId,
    electionTicks: timing.electionTicks,
    heartbeatTicks: timing.heartbeatTicks,
    storage: log,
    electionJitter: (ticks) => Math.floor(random() * ticks),
    applied: options.watermark?.index ?? log.snapshotMark?.index ?? 0,
    asyncStorageWrites: true,
    maxSizePerMessageBytes: limits.messageBytesMax,
    maxCommittedSizePerReadyBytes: limits.applyBytesMax,
    maxUncommittedSizeBytes: limits.uncommittedBytesMax,
    maxInflightMessages: limits.inflightMessagesMax,
    maxInflightBytes: limits.inflightBytesMax,
    checkQuorum: rules.checkQuorum,
    preVote: rules.preVote,
    // The core's lease reads rely on check-quorum, whose evidence can be too old: see ReadLease.
    readOnly: 'safe',
    disableProposalForwarding: true,
    stepDownOnRemoval: true,
    ...(options.trace === undefined ? {} : { trace: options.trace }),
  });
}
