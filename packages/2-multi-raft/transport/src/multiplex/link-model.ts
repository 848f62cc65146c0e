import { Queue } from './queue.js';

// The queue is the data that has been sent, and waits for the slowest link of the path. It must be long enough to keep
// that link busy, and short enough for a heartbeat behind it.

/** The queue may hold as much data as the link carries in this time, in ms. */
const QUEUE_MS = 60;
/** Or in this share of the round trip, if that is longer: the delay of a far link varies more than `QUEUE_MS`. */
const QUEUE_SHARE = 1 / 8;
/** The limit of the queue on any link. If a fast link suddenly falls to 1 Mbit/s, this much takes 4 s. */
const QUEUE_BYTES_MAX = 512 * 1_024;

// The rate is the bandwidth of the link, in bytes per ms.

/** The guess for a link that was not measured lately: 2 Mbit/s. That allows a first burst like TCP's initial window. */
const FIRST_RATE = 250;
/**
 * The first measurement takes a round trip. The guess is lowered so that a link of `rate` (1 Mbit/s) has at most
 * `excessMs` of data queued by then.
 */
const SLOW_LINK = { rate: 125, excessMs: 500 };
/** 32 kbit/s. A link that has stalled for a while still gets enough data to be measured again. */
const RATE_MIN = 4;
/** 10 Gbit/s. Without a limit, a coarse clock would make the rate infinite. */
const RATE_MAX = 1_250_000;
/** One measurement multiplies the rate by at most this. */
const GROWTH_MAX = 8;
/**
 * After each such time without a measurement, the rate moves halfway back to the guess, on a logarithmic scale (ms).
 */
const RATE_AGE_MS = 1_000;
/** A longer round trip is taken for a pause of a process, and not for the length of the path (ms). */
const ROUND_TRIP_MS_MAX = 3_000;
/** To measure the delay of the path alone, the sender lets the queue run empty. It does so at most this often. */
const DRAIN_EVERY_ROUND_TRIPS = 20;

// Data is cut into messages, whose size follows the rate.

/** A message takes about this long to pass the link, in ms, so that the receiver sees steady progress. */
const MESSAGE_MS = 10;
/** Below this size, headers and system calls would cost too much. */
const MESSAGE_BYTES_MIN = 2_048;
/** If a fast link suddenly falls to 1 Mbit/s, a message of this size still arrives within an election timeout. */
const MESSAGE_BYTES_MAX = 32_768;
/** With no more than this in flight, the queue counts as empty. */
const IDLE_BYTES = 2 * MESSAGE_BYTES_MIN;
/** Shorter messages do not count for the rate, since their time is mostly noise. */
const MEASURED_BYTES_MIN = 1_024;
/** The most messages that are remembered singly, so that a peer which acknowledges nothing costs no memory. */
const UNACKNOWLEDGED_MAX = 1_024;

interface SentMessage {
  bytes: number;
  /** All bytes that were sent, up to its end. */
  total: number;
  readonly atMs: number;
  /** It met an empty queue. */
  readonly wasAlone: boolean;
  /** More data was waiting for room, so the link and not the sender set the pace. */
  readonly wasLimited: boolean;
}

/**
 * Predicts how long the queue in front of a link is, wherever it forms: in the kernel, a proxy or a router.
 *
 * The receiver reports when messages arrive, by its own clock. Their delay above the lowest one is time in a queue, as
 * in LEDBAT (RFC 6817), so neither the offset of the clocks nor traffic in the other direction matters. The rate is
 * bytes per time in which the link had work. A short burst therefore measures a link without filling it.
 */
export class LinkModel {
  /** Without the time in this side's queue, in ms. */
  roundTripMs: number;
  /** How long the last acknowledged message was queued, in ms. */
  queuedMs = 0;
  readonly #unacknowledged = new Queue<SentMessage>();
  #sentBytes = 0;
  #acknowledgedBytes = 0;
  /** In bytes per ms. */
  #rate: number;
  #measuredAtMs: number;
  /** The measurement in progress. */
  #sample = { bytes: 0, busyMs: 0, wasLimited: false };
  /** The delay of a message that does not wait, plus the offset of the clocks. */
  #baseDelayMs = Infinity;
  /** When the last acknowledged message arrived, by the other side's clock. */
  #arrivedAtMs = -Infinity;
  /** `sentBytes` after the last message behind which more was waiting. Such a message asks for an acknowledgement. */
  #limitedBytes = 0;
  /** Nothing is sent until this much has arrived. The next message then shows the base delay. */
  #drainToBytes: number | undefined;
  #drainAgainAtMs = -Infinity;
  /** When the link will have taken all that was sent. */
  #freeAtMs: number;

  constructor(nowMs: number, roundTripMs: number) {
    this.roundTripMs = Math.min(roundTripMs, ROUND_TRIP_MS_MAX);
    this.#rate = this.#firstRate;
    this.#measuredAtMs = this.#freeAtMs = nowMs;
  }

  get #firstRate(): number {
    return Math.min(FIRST_RATE, SLOW_LINK.rate * (1 + SLOW_LINK.excessMs / this.roundTripMs));
  }

  get bytesPerMs(): number {
    return this.#rate;
  }

  get sentBytes(): number {
    return this.#sentBytes;
  }

  get acknowledgedBytes(): number {
    return this.#acknowledgedBytes;
  }

  get inFlightBytes(): number {
    return this.#sentBytes - this.#acknowledgedBytes;
  }

  /** The size of a message that suits the link. */
  get messageBytes(): number {
    return Math.min(Math.max(Math.floor(this.#rate * MESSAGE_MS), MESSAGE_BYTES_MIN), MESSAGE_BYTES_MAX);
  }

  /** Half of what may be queued. A sender that has run out of room resumes with this much. */
  get burstBytes(): number {
    return Math.max(Math.min(this.#rate * this.#queueMs, QUEUE_BYTES_MAX) / 2, MESSAGE_BYTES_MIN);
  }

  get #queueMs(): number {
    return Math.max(QUEUE_MS, this.roundTripMs * QUEUE_SHARE);
  }

  /**
   * The bytes that may be sent now. Once all is acknowledged, no drain is in progress and there is room for a burst,
   * which is at least one message. `FlowControl` relies on that for its progress.
   */
  roomBytes(nowMs: number): number {
    this.#ageRate(nowMs);
    if (this.#isDraining) return 0;
    const room = Math.min(2 * this.burstBytes - Math.max(0, this.#freeAtMs - nowMs) * this.#rate, this.#windowBytes);
    return Math.floor(Math.max(room, this.inFlightBytes < MESSAGE_BYTES_MIN ? this.burstBytes : 0));
  }

  get #isDraining(): boolean {
    return this.#acknowledgedBytes < (this.#drainToBytes ?? 0);
  }

  /** What may be added without an acknowledgement. The prediction alone would keep feeding a dead link. */
  get #windowBytes(): number {
    const queueBytes = Math.min(2 * this.#rate * this.#queueMs, QUEUE_BYTES_MAX);
    return IDLE_BYTES + 2 * this.#rate * this.roundTripMs + queueBytes - this.inFlightBytes;
  }

  /** The time until there is room for a burst, in ms. Infinity if that takes an acknowledgement. */
  msUntilRoom(nowMs: number): number {
    if (this.#isDraining) return Infinity;
    if (this.inFlightBytes < MESSAGE_BYTES_MIN) return 0;
    if (this.#windowBytes < this.burstBytes) return Infinity;
    return Math.max(0, this.#freeAtMs - nowMs - this.burstBytes / this.#rate);
  }

  /** The path may have changed during a pause (RFC 7661). */
  #ageRate(nowMs: number): void {
    const periods = Math.floor((nowMs - this.#measuredAtMs) / (RATE_AGE_MS + 2 * this.roundTripMs));
    if (periods < 1) return;
    this.#measuredAtMs = nowMs;
    this.#rate = this.#firstRate * (this.#rate / this.#firstRate) ** (0.5 ** periods);
  }

  sent(nowMs: number, bytes: number, wasLimited: boolean): void {
    const total = (this.#sentBytes += bytes);
    this.#freeAtMs = Math.max(this.#freeAtMs, nowMs) + bytes / this.#rate;
    if (wasLimited && !this.#isDraining) this.#limitedBytes = total;
    const isDrained = this.#drainToBytes !== undefined && !this.#isDraining;
    if (isDrained) this.#drainToBytes = undefined;
    const last = this.#unacknowledged.length < UNACKNOWLEDGED_MAX ? undefined : this.#unacknowledged.at(-1);
    if (last === undefined) {
      this.#unacknowledged.push({
        bytes,
        total,
        atMs: nowMs,
        wasAlone: isDrained || this.inFlightBytes <= IDLE_BYTES,
        wasLimited,
      });
    } else {
      last.bytes += bytes;
      last.total = total;
    }
  }

  /**
   * @param total All bytes that have arrived; at most `sentBytes`
   * @param arrivedAtMs When the last of them arrived, by the other side's clock
   * @param heldMs How much later the acknowledgement was sent
   */
  acknowledged(nowMs: number, total: number, arrivedAtMs: number, heldMs: number): void {
    this.#acknowledgedBytes = Math.max(this.#acknowledgedBytes, total);
    const queue = this.#unacknowledged;
    let first: SentMessage | undefined;
    let last: SentMessage | undefined;
    while ((queue.first?.total ?? Infinity) <= total) {
      last = queue.shift() as SentMessage;
      // A message that was alone defines the base delay, so it seems to take no time.
      if (last.bytes >= MEASURED_BYTES_MIN && !last.wasAlone) first ??= last;
    }
    if (last === undefined) return;
    this.#measureDelay(arrivedAtMs - last.atMs, last.wasAlone);
    // Over a long time, the drift of the clocks would count.
    if (heldMs < RATE_AGE_MS) this.#measureRoundTrip(nowMs - last.atMs - heldMs - this.queuedMs);
    if (first !== undefined) {
      const busyMs = arrivedAtMs - Math.max(this.#arrivedAtMs, first.atMs + this.#baseDelayMs);
      const bytes = last.total - first.total + first.bytes;
      if (busyMs > (2 * bytes) / this.#rate + MESSAGE_MS && this.queuedMs > this.#queueMs) this.#drain(nowMs);
      this.#measureRate(nowMs, bytes, busyMs, first.wasLimited || last.wasLimited);
    }
    this.#arrivedAtMs = arrivedAtMs;
    let freeAtMs = last.atMs + this.queuedMs;
    for (let at = 0; at < queue.length; at++) {
      const { atMs, bytes } = queue.at(at) as SentMessage;
      freeAtMs = Math.max(freeAtMs, atMs) + bytes / this.#rate;
    }
    this.#freeAtMs = Math.min(freeAtMs, nowMs + this.inFlightBytes / this.#rate);
  }

  /**
   * A link that pauses although it seems to have a queue may have become longer. Only an empty link can tell, as in
   * BBR's ProbeRTT. That costs a round trip, so it is rare.
   */
  #drain(nowMs: number): void {
    if (nowMs < this.#drainAgainAtMs || this.#limitedBytes <= this.#acknowledgedBytes) return;
    this.#drainToBytes = this.#limitedBytes;
    this.#drainAgainAtMs = nowMs + DRAIN_EVERY_ROUND_TRIPS * (this.roundTripMs + this.#queueMs);
  }

  #measureDelay(delayMs: number, wasAlone: boolean): void {
    // A much longer delay without a queue means another path, whose rate is unknown.
    if (wasAlone && delayMs > this.#baseDelayMs + this.#queueMs) this.#rate = Math.min(this.#rate, this.#firstRate);
    if (wasAlone || delayMs < this.#baseDelayMs) this.#baseDelayMs = delayMs;
    this.queuedMs = delayMs - this.#baseDelayMs;
  }

  /** Timeouts depend on it, so a large change counts at once. */
  #measureRoundTrip(measuredMs: number): void {
    const ms = Math.min(Math.max(measuredMs, 0), ROUND_TRIP_MS_MAX);
    const isSimilar = ms < 2 * this.roundTripMs && this.roundTripMs < 2 * ms;
    this.roundTripMs = isSimilar ? (3 * this.roundTripMs + ms) / 4 : ms;
  }

  #measureRate(nowMs: number, bytes: number, busyMs: number, wasLimited: boolean): void {
    const sample = this.#sample;
    sample.bytes += bytes;
    sample.busyMs += Math.max(0, busyMs);
    sample.wasLimited ||= wasLimited;
    if (sample.bytes < this.burstBytes && sample.busyMs < this.#queueMs) return;
    this.#sample = { bytes: 0, busyMs: 0, wasLimited: false };
    this.#measuredAtMs = nowMs;
    const rate = sample.bytes / sample.busyMs;
    if (rate > this.#rate) {
      // A receiver that catches up after a pause seems very fast. A long queue shows that the link is not.
      const growth = Math.min(Math.max(this.#queueMs / this.queuedMs, 1.25), GROWTH_MAX);
      this.#rate = Math.min(rate, this.#rate * growth, RATE_MAX);
    } else if (sample.wasLimited || this.queuedMs > this.#queueMs) {
      this.#rate = Math.max(Math.sqrt(rate * this.#rate), RATE_MIN);
    }
  }
}
