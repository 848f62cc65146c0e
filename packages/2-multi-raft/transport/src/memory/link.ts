import type { Prng } from '@flotilla/runtime/virtual';
import { type Delay, drawDelay, type RandomSource } from './delay.js';

/** The most that Linux buffers for a TCP socket by default (tcp(7), tcp_wmem). */
const SYSTEM_BUFFER_BYTES = 4 * 1024 * 1024;

/** An item in transit on a link: a message, or a step of opening or closing a connection. */
export interface Arrival {
  /** Time of arrival, in ms of the network's clock. */
  at: number;
  readonly link: Link;
  /** Counts the items sent by the source over all its links. */
  readonly sequence: number;
  /** Its place in the heap of arrivals; -1 if it is not there. */
  slot: number;
  /** Called when it arrives at a running node. */
  deliver(): void;
  /** Called when it is lost. */
  lost(): void;
}

/** What a bad link does to each message. A connection never loses or reorders messages: it stalls or breaks. */
export interface LinkLoss {
  /** Probability that a message and all later ones wait as for a retransmission (default 0). */
  readonly stallProbability?: number;
  /** Duration of the stall (default 200 ms). */
  readonly stall?: Delay;
  /** Probability that a message breaks its connection (default 0). */
  readonly breakProbability?: number;
}

/**
 * The path from one node to another. Each link has its own random numbers, so that events on one link do not change
 * another.
 */
export class Link {
  readonly from: string;
  readonly to: string;
  readonly #random: RandomSource;
  latency: Delay;
  loss: LinkLoss = {};
  /** Messages that are sent or in transit are lost. */
  cut = false;
  /** Arriving messages wait. */
  clogged = false;
  /** Waiting messages in order of arrival. */
  readonly held: Arrival[] = [];
  /** Time until which the bandwidth is used by earlier messages. */
  #busyUntil = 0;
  #bytesPerSecond: number | undefined;

  constructor(from: string, to: string, prng: Prng, latency: Delay, bytesPerSecond: number | undefined) {
    this.from = from;
    this.to = to;
    const own = prng.fork(`${from}>${to}`);
    this.#random = () => own.float();
    this.latency = latency;
    this.#bytesPerSecond = bytesPerSecond;
  }

  /** Bytes in transit that a sender cannot see. As in a real system, they are many if the link is the bottleneck. */
  get hiddenBytes(): number {
    return this.#bytesPerSecond === undefined ? 0 : SYSTEM_BUFFER_BYTES;
  }

  /** After a change of bandwidth, earlier messages no longer count. */
  set bytesPerSecond(bytesPerSecond: number | undefined) {
    this.#bytesPerSecond = bytesPerSecond;
    this.#busyUntil = 0;
  }

  /** When the last of `bytes`, sent at `now`, has left. */
  sentTime(now: number, bytes: number): number {
    if (this.#bytesPerSecond === undefined) return now;
    this.#busyUntil = Math.max(now, this.#busyUntil) + (bytes * 1000) / this.#bytesPerSecond;
    return this.#busyUntil;
  }

  /** Draws the time in transit in ms, without stalls. */
  drawLatency(): number {
    return drawDelay(this.latency, this.#random);
  }

  /** Draws what happens to a message: an additional delay in ms, or `break`. */
  drawLoss(): number | 'break' {
    const { stallProbability = 0, stall = 200, breakProbability = 0 } = this.loss;
    if (breakProbability > 0 && this.#random() < breakProbability) return 'break';
    if (stallProbability > 0 && this.#random() < stallProbability) return drawDelay(stall, this.#random);
    return 0;
  }
}
