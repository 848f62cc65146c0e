import type { FlotillaError } from '@flotilla/errors';
import type { ReadSink } from './completion-sink.js';

/** Reads that share one ReadIndex. */
interface ReadBatch {
  /** The context of the first ReadIndex request after these reads arrived. */
  readonly context: number;
  /** The group's tick at that request. */
  readonly askedAt: number;
  /** This node's clock at that request (ms). */
  readonly askedMs: number;
  /** The confirmed read index; undefined until then. */
  index: number | undefined;
  readonly sinks: ReadSink[];
  readonly slots: number[];
}

/**
 * Linearizable reads of one group (thesis, section 6.4). All reads of a turn share one ReadIndex, which the leader
 * confirms by a round of heartbeats; a read is served once this node has applied up to it.
 *
 * A confirmed index stays valid if the leader changes. Unconfirmed reads fail when the term or role changes.
 */
export class ReadQueue {
  readonly #group: number;
  #sinks: ReadSink[] = [];
  #slots: number[] = [];
  #unconfirmed: ReadBatch[] = [];
  #confirmed: ReadBatch[] = [];
  #pending = 0;
  /** The context of the newest ReadIndex request. Contexts ascend. */
  #lastContext = 0;
  #askedAgainAt = 0;
  /** The number of reads since the group was opened. */
  total = 0;

  constructor(group: number) {
    this.#group = group;
  }

  /** The number of pending reads. */
  get pending(): number {
    return this.#pending;
  }

  /** The highest confirmed index that a read waits for; undefined if none does. */
  get awaitedIndex(): number | undefined {
    return this.#confirmed.at(-1)?.index;
  }

  /** Whether reads were added since the last `ask`. */
  get hasNew(): boolean {
    return this.#sinks.length > 0;
  }

  add(sink: ReadSink, slot: number): void {
    this.#sinks.push(sink);
    this.#slots.push(slot);
    this.#pending++;
    this.total++;
  }

  /** Puts all new reads under one ReadIndex, asked with `context` at `tick`, at `nowMs` of this node's clock. */
  ask(context: number, tick: number, nowMs: number): void {
    this.#lastContext = context;
    this.#unconfirmed.push({
      context,
      askedAt: tick,
      askedMs: nowMs,
      index: undefined,
      sinks: this.#sinks,
      slots: this.#slots,
    });
    this.#sinks = [];
    this.#slots = [];
  }

  /**
   * The core confirmed the request `context` at `index`. That answers all reads that arrived before this request, but
   * no later ones. Returns when the last of them was asked, by this node's clock; undefined if none was waiting.
   */
  confirmed(context: number, index: number): number | undefined {
    if (context > this.#lastContext) return undefined;
    const later = this.#unconfirmed.findIndex((batch) => batch.context > context);
    const answered = this.#unconfirmed.splice(0, later < 0 ? Infinity : later);
    for (const batch of answered) {
      batch.index = index;
      this.#confirmed.push(batch);
    }
    return answered.at(-1)?.askedMs;
  }

  /** Serves the reads whose index is applied. */
  appliedTo(applied: number): void {
    if (this.#confirmed.length === 0) return;
    const waiting: ReadBatch[] = [];
    const ready: ReadBatch[] = [];
    for (const batch of this.#confirmed) ((batch.index ?? 0) <= applied ? ready : waiting).push(batch);
    this.#confirmed = waiting;
    for (const batch of ready) {
      this.#pending -= batch.sinks.length;
      for (let at = 0; at < batch.sinks.length; at++) {
        (batch.sinks[at] as ReadSink).ready(batch.slots[at] as number, this.#group, batch.index ?? 0);
      }
    }
  }

  /** Whether a request from `tick` or earlier is still unanswered. */
  hasOverdue(tick: number): boolean {
    const oldest = this.#unconfirmed[0];
    return oldest !== undefined && Math.max(oldest.askedAt, this.#askedAgainAt) <= tick;
  }

  /**
   * Records a retry for all unconfirmed reads. The answers to earlier ones still count: otherwise no read would ever
   * end on a link whose round trip is longer than the retry interval.
   */
  askAgain(context: number, tick: number): void {
    this.#lastContext = context;
    this.#askedAgainAt = tick;
  }

  /** Fails the reads that no leader has confirmed: term or role changed. */
  failUnconfirmed(error: () => FlotillaError): void {
    const failed = this.#unconfirmed;
    this.#unconfirmed = [];
    this.#failNew(error);
    this.#failBatches(failed, error);
  }

  /** Fails all reads: the group is gone, or the node stops. */
  failAll(error: () => FlotillaError): void {
    const confirmed = this.#confirmed;
    this.#confirmed = [];
    this.failUnconfirmed(error);
    this.#failBatches(confirmed, error);
  }

  #failNew(error: () => FlotillaError): void {
    if (this.#sinks.length > 0) this.#fail(this.#sinks.splice(0), this.#slots.splice(0), error());
  }

  #failBatches(batches: readonly ReadBatch[], error: () => FlotillaError): void {
    for (const batch of batches) this.#fail(batch.sinks, batch.slots, error());
  }

  #fail(sinks: readonly ReadSink[], slots: readonly number[], error: FlotillaError): void {
    this.#pending -= sinks.length;
    for (let at = 0; at < sinks.length; at++) (sinks[at] as ReadSink).failed(slots[at] as number, error);
  }
}
