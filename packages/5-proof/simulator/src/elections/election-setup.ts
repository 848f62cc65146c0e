import { type Delay, uniformDelay } from '@flotilla/transport/memory';

/** The parameters of an election measurement. */
export interface ElectionSetup {
  readonly name: string;
  readonly servers: number;
  /** Servers that are down while a leader is elected, the killed one included. */
  readonly failed: number;
  /** The one-way latency between any two servers. */
  readonly latency: Delay;
  /** Election timeouts are drawn from [minMs, 2 * minMs), in whole ticks. */
  readonly electionTimeoutMinMs: number;
  readonly heartbeatMs: number;
  readonly tickMs: number;
  /** Off for comparisons with the thesis, which measures the basic algorithm. */
  readonly preVote: boolean;
  readonly checkQuorum: boolean;
}

/** A result from the thesis that a setup should reproduce. */
export interface ElectionFigure {
  readonly setup: ElectionSetup;
  /** Mean time of an election, ms. */
  readonly meanMs: number;
  /** 99.9 % of elections take no longer, ms. */
  readonly within999Ms: number;
}

/**
 * The simulated WAN of the thesis, section 9.4: five servers, latencies of 30 to 40 ms, and timeouts of 300 to 600 ms.
 * The leader sends two heartbeats per minimum timeout.
 */
function wan(failed: number): ElectionSetup {
  return {
    name: `WAN, ${failed} of 5 failed`,
    servers: 5,
    failed,
    latency: uniformDelay(30, 40),
    electionTimeoutMinMs: 300,
    heartbeatMs: 150,
    tickMs: 10,
    preVote: false,
    checkQuorum: false,
  };
}

/** The election times that the Raft thesis states for its simulated WAN (section 9.4). */
export const THESIS_FIGURES: readonly ElectionFigure[] = [
  { setup: wan(1), meanMs: 475, within999Ms: 1_500 },
  { setup: wan(2), meanMs: 650, within999Ms: 3_000 },
];
