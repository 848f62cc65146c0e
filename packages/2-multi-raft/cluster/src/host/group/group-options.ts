import type { HostMemory } from '@flotilla/runtime';
import { defaultsOf, integer, type SettingsFor } from '../options/config-setting.js';

/** Timing of elections, in ticks of the loop. */
export interface GroupTiming {
  /** Ticks without a message from the leader until an election; randomised over [T, 2T). */
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
}

/** Rules of elections and reads. */
export interface GroupRules {
  readonly preVote: boolean;
  readonly checkQuorum: boolean;
  /**
   * Reads are served under the leader's lease instead of a round of heartbeats each. Use it only if clocks can be
   * trusted; see `ReadLease`.
   */
  readonly leaseReads: boolean;
}

/** Defaults of GroupRules. */
export const DEFAULT_GROUP_RULES: GroupRules = { preVote: true, checkQuorum: true, leaseReads: false };

/** Defaults of GroupTiming: 500 ms and 50 ms at 50 ms a tick. */
export const DEFAULT_GROUP_TIMING: GroupTiming = { electionTicks: 10, heartbeatTicks: 1 };

/** Length of a tick, unless an option sets it. */
export const DEFAULT_TICK_MS = 50;

/** Limits of one group. A request that would exceed them is refused with `Overloaded` or `LimitExceeded`. */
export interface GroupLimits {
  /** Bytes of one command. */
  readonly proposalBytesMax: number;
  /** Pending proposals. */
  readonly proposalsPendingMax: number;
  /** Bytes of proposals that wait for the next turn. */
  readonly proposalBytesQueuedMax: number;
  /** The number of pending reads. */
  readonly readsPendingMax: number;
  /** Bytes of log entries a leader accepts beyond what is committed. */
  readonly uncommittedBytesMax: number;
  /** Bytes of entries in one append message. */
  readonly messageBytesMax: number;
  /** Append messages in flight to one peer. */
  readonly inflightMessagesMax: number;
  /** Bytes of entries in flight to one peer. */
  readonly inflightBytesMax: number;
  /** Committed entries delivered to the state machine in one turn. */
  readonly applyEntriesMax: number;
  /** Bytes of committed entries delivered to the state machine in one turn. */
  readonly applyBytesMax: number;
  /**
   * Bytes of log entries that all groups of the node hold in memory together. Groups take snapshots, and compact, early
   * enough to stay below half of it. Commands that arrive faster than that are refused.
   */
  readonly nodeLogBytesMax: number;
  /** Ticks until a follower retries a ReadIndex request. */
  readonly readRetryTicks: number;
}

const MIB = 1024 * 1024;

/** A setting for each limit. If `nodeLogBytesMax` is not set, a node with little memory uses less than its default. */
export const GROUP_LIMITS: SettingsFor<GroupLimits> = {
  proposalBytesMax: integer('largest command, in bytes', { min: 1, default: 4 * MIB }),
  proposalsPendingMax: integer('commands in flight in a group', { min: 1, default: 16_384 }),
  proposalBytesQueuedMax: integer('bytes of commands that wait for the next turn of a group', {
    min: 1,
    default: 32 * MIB,
  }),
  readsPendingMax: integer('reads in flight in a group', { min: 1, default: 65_536 }),
  uncommittedBytesMax: integer('bytes that a leader accepts beyond what is committed', { min: 1, default: 128 * MIB }),
  messageBytesMax: integer('bytes of entries in one message to a follower', { min: 1, default: MIB }),
  inflightMessagesMax: integer('messages in flight to one follower', { min: 1, default: 256 }),
  inflightBytesMax: integer('bytes in flight to one follower', { min: 1, default: 64 * MIB }),
  applyEntriesMax: integer('entries applied in one turn', { min: 1, default: 4_096 }),
  applyBytesMax: integer('bytes applied in one turn', { min: 1, default: 4 * MIB }),
  nodeLogBytesMax: integer('bytes of log that all groups of the node hold in memory', { min: 1, default: 1024 * MIB }),
  readRetryTicks: integer('ticks until a read that a leader did not answer is asked again', { min: 1, default: 4 }),
};

/** Defaults of GroupLimits. */
export const DEFAULT_GROUP_LIMITS: GroupLimits = defaultsOf(GROUP_LIMITS) as GroupLimits;

/** The part of the container's or machine's memory that logs may take. */
const LOG_MEMORY_SHARE = 1 / 4;

/** The default limits for a process with this memory. */
export function groupLimitsFor(memory: HostMemory | undefined): GroupLimits {
  const share = Math.floor((memory?.totalBytes ?? Infinity) * LOG_MEMORY_SHARE);
  return { ...DEFAULT_GROUP_LIMITS, nodeLogBytesMax: Math.min(DEFAULT_GROUP_LIMITS.nodeLogBytesMax, share) };
}
