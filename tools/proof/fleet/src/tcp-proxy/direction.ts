/**
 * The conditions for the bytes from one member to another. TCP hides packet loss, so no bytes are lost in the middle of
 * a connection: a bad network shows as delays, silence and resets.
 */
export type Traffic =
  | { readonly kind: 'open' }
  /** Buffered until the direction opens. Then everything arrives late, as after retransmissions. */
  | { readonly kind: 'held' }
  /** Lost, while the connection stays open. When the direction opens, connections that lost bytes are reset. */
  | { readonly kind: 'swallowed' }
  | { readonly kind: 'slow'; readonly latencyMs: number; readonly bytesPerSecond: number }
  /** Each chunk waits for `stallMs` with probability `stalls`, and resets its connection with probability `resets`. */
  | { readonly kind: 'lossy'; readonly stalls: number; readonly stallMs: number; readonly resets: number };

/** Bytes are forwarded without delay. */
export const OPEN: Traffic = { kind: 'open' };

/** Whether bytes arrive at all. */
export function carries(traffic: Traffic): boolean {
  return traffic.kind !== 'held' && traffic.kind !== 'swallowed';
}

/** Counts the effects on traffic, to tell whether a fault had any. */
export interface TrafficTally {
  heldBytes: number;
  swallowedBytes: number;
  delayedPieces: number;
  stalls: number;
  resets: number;
  /** Connection attempts without an answer. */
  unansweredDials: number;
}

/** A tally with all counts at 0. */
export function trafficTally(): TrafficTally {
  return { heldBytes: 0, swallowedBytes: 0, delayedPieces: 0, stalls: 0, resets: 0, unansweredDials: 0 };
}

/** Decides which chunks a lossy direction hits. */
interface Chance {
  chance(probability: number): boolean;
}

const UNSEEDED: Chance = { chance: (probability) => Math.random() < probability };

/** All bytes from one member to another, over all connections between them. */
export class Direction {
  readonly pipes: Set<{ changed(): void }> = new Set();
  readonly tally: TrafficTally;
  readonly random: Chance;
  /** Called whenever the traffic conditions change. */
  readonly watchers: Set<() => void> = new Set();
  /** All bytes that were sent into it. */
  carriedBytes = 0;
  #traffic: Traffic = OPEN;

  constructor(tally: TrafficTally = trafficTally(), random: Chance = UNSEEDED) {
    this.tally = tally;
    this.random = random;
  }

  get traffic(): Traffic {
    return this.#traffic;
  }

  set traffic(traffic: Traffic) {
    this.#traffic = traffic;
    for (const pipe of this.pipes) pipe.changed();
    for (const watcher of this.watchers) watcher();
  }
}
