import type { Prng } from '@flotilla/runtime/virtual';
import type { Pipe } from './pipe.js';
import { OPEN, type Traffic } from './traffic.js';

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

/** All bytes from one member to another, over all connections, whoever opened them. */
export class Direction {
  readonly pipes: Set<Pipe> = new Set();
  readonly tally: TrafficTally;
  readonly random: Prng;
  /** Called whenever the traffic conditions change. */
  readonly watchers: Set<() => void> = new Set();
  #traffic: Traffic = OPEN;

  constructor(tally: TrafficTally, random: Prng) {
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
