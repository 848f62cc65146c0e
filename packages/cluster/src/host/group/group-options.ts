export { DEFAULT_GROUP_LIMITS, type GroupLimits } from './group-limits.js';

/** Timing of elections, in ticks of the loop. */
export interface GroupTiming {
  /** Ticks without a word from the leader until an election; randomised over [T, 2T). */
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
}

/** Rules of elections and reads. */
export interface GroupRules {
  readonly preVote: boolean;
  readonly checkQuorum: boolean;
  /** Reads are served under the leader's lease rather than by a round of heartbeats each: only where clocks can be trusted. See ReadLease. */
  readonly leaseReads: boolean;
}

/** Defaults of GroupRules. */
export const DEFAULT_GROUP_RULES: GroupRules = { preVote: true, checkQuorum: true, leaseReads: false };

/** Defaults of GroupTiming: 500 ms and 50 ms at 50 ms a tick. */
export const DEFAULT_GROUP_TIMING: GroupTiming = { electionTicks: 10, heartbeatTicks: 1 };

/** Length of a tick, unless an option sets it. */
export const DEFAULT_TICK_MS = 50;
