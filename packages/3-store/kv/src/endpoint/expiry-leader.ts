import type { UncopiedSink } from '@flotilla/cluster/internal';
import { type FlotillaError, notReady, overloaded, toFlotillaError } from '@flotilla/errors/internal';
import {
  type Command,
  encodeCommand,
  fromOneByteString,
  type KeyCheckpointOperation,
  keyspacePrefixLength,
} from '@flotilla/protocol/internal';
import { encodeSessionEnvelope } from '@flotilla/wire';
import { dueKeysOf, meetsDueKeys } from '../expiry/due-keys.js';
import { type ClockReadings, KeyClock } from '../expiry/key-clock.js';
import { CHECKPOINT_KEYS_MAX, needsKeyTime, ROUND_KEYS_MAX } from '../expiry/key-expiry.js';
import type { KvStore } from '../store/kv-store.js';
import { type EndpointContext } from './endpoint-context.js';
import type { LeaseKeeper } from './lease-keeper.js';
import { notLeader } from './refusals.js';
import type { RunningTime } from './running-time.js';
import { readWallClocks } from './wall-clocks.js';

/** Delay before a step that has failed is retried, in ms. */
const RETRY_MS = 200;
/** How long the last replicas may take to tell their wall clocks: while requests wait for that, and otherwise (ms). */
const HURRIED_MS = 100;
const PATIENT_MS = 1_000;
/** If wall clocks disagree by more than this about a downtime, the leader waits a while for further voters (ms). */
const DISAGREEMENT_MS = 1_000;
const UNDECIDED_MS_MAX = 3_000;
/** Bounds of the interval between two readings of the wall clocks, in ms. It grows, so that the group can quiesce. */
const READING_MS_MIN = 5_000;
const READING_MS_MAX = 60_000;
/** Bytes of the requests that may wait in one group. */
const HELD_BYTES_MAX = 64 * 1_048_576;

/** Called once: the request may go on, or has failed without an effect. */
export type Proceed = (error?: FlotillaError) => void;

/** A request that may meet keys that are due. */
export interface ExpiryRequest {
  readonly command: Command;
  readonly bytes: number;
  readonly proceed: Proceed;
}

interface HeldRequest extends ExpiryRequest {
  readonly kind: 'read' | 'write';
  /** It must not meet keys that are due at this time. Undefined until the clock is confirmed. */
  timeMs: number | undefined;
}

export interface ExpiryLeaderParts extends Pick<EndpointContext, 'node' | 'runtime'> {
  readonly time: RunningTime;
  readonly leases: Pick<LeaseKeeper, 'timeForLog'>;
  readonly store: () => KvStore;
  /** The time of keys, as far as this replica can prove it without wall clocks. */
  readonly provenTime: () => number;
}

/**
 * Expires the keys of a group during one term of this node's leadership.
 *
 * No request meets a key that was due when it arrived. The key is deleted through the log first: merely hiding it would
 * not be linearizable, because a write that extends it may be in the log already.
 */
export class ExpiryLeader {
  readonly term: number;
  readonly #group: number;
  readonly #parts: ExpiryLeaderParts;
  /** No entry of an earlier term has a higher index. */
  readonly #electedAt: number;
  #isCaughtUp = false;
  /** Undefined until the entries of earlier terms are applied, and keys need a time. */
  #clock: KeyClock | undefined;
  /** In the order of their arrival, which writes keep. */
  #held: HeldRequest[] = [];
  #heldBytes = 0;
  #heldWrites = 0;
  readonly #inFlight = new Set<'readIndex' | 'wallClocks' | 'checkpoints'>();
  #retryAt = -Infinity;
  #nextReadingAt = -Infinity;
  #readingIntervalMs = READING_MS_MIN;
  #undecidedSince: number | undefined;
  #hasEnded = false;

  constructor(parts: ExpiryLeaderParts, group: number, term: number) {
    this.term = term;
    this.#group = group;
    this.#parts = parts;
    this.#electedAt = parts.node.groupStatus(group).lastIndex;
  }

  /** The time of keys; undefined if they have needed none in this term. */
  get timeMs(): number | undefined {
    return this.#clock?.timeAt(this.#parts.time.now());
  }

  get #confirmedTimeMs(): number | undefined {
    const { time, runtime } = this.#parts;
    if (this.#clock === undefined) return undefined;
    const now = time.now();
    return this.#clock.isConfirmed(now, runtime.wallClock()) ? this.#clock.timeAt(now) : undefined;
  }

  /** Whether the store shows all keys that earlier leaders wrote. */
  #knowsAllKeys(): boolean {
    return (this.#isCaughtUp ||= this.#parts.node.groupStatus(this.#group).appliedIndex >= this.#electedAt);
  }

  /** Whether a request may go on at once, as nearly all do. The others go to `hold`. */
  isClear(kind: HeldRequest['kind'], command: Command): boolean {
    if (kind === 'write' && (this.#heldWrites > 0 || !this.#knowsAllKeys())) return false;
    const store = this.#parts.store();
    const needsTime = kind === 'write' && needsKeyTime(command.operation);
    if (store.expiring.size === 0 && !needsTime) return true;
    const timeMs = this.#confirmedTimeMs;
    return !(needsTime && timeMs === undefined) && !meetsDueKeys(store, command, timeMs ?? Infinity);
  }

  /** Lets a write go on once the deletion of its due keys is proposed, and a read once that is applied. */
  hold(kind: HeldRequest['kind'], request: ExpiryRequest): void {
    const held = { ...request, kind, timeMs: this.#confirmedTimeMs };
    if (this.#heldBytes + held.bytes > HELD_BYTES_MAX) {
      return held.proceed(overloaded('bytes of requests that wait for keys to expire', HELD_BYTES_MAX));
    }
    this.#releaseOrKeep(held);
    if (this.#held.length > 0) this.check();
  }

  #releaseOrKeep(held: HeldRequest): void {
    if (this.#release(held)) return;
    this.#held.push(held);
    this.#heldBytes += held.bytes;
    if (held.kind === 'write') this.#heldWrites++;
  }

  /** Returns false if the request must wait on. */
  #release(held: HeldRequest): boolean {
    const { kind, command, proceed } = held;
    if (this.isClear(kind, command)) {
      proceed();
      return true;
    }
    const confirmedMs = this.#confirmedTimeMs;
    if (confirmedMs === undefined) return false;
    held.timeMs ??= confirmedMs;
    if (kind === 'write' && this.#heldWrites > 0) return false;
    const due = dueKeysOf(this.#parts.store(), command, held.timeMs);
    if (due === 'many') return false;
    const keys = due.map((key) => fromOneByteString(key, keyspacePrefixLength(key)));
    if (keys.length === 0) proceed();
    else if (kind === 'read') this.#propose(command.keyspace, { keys }, proceed);
    else proceed(this.#propose(command.keyspace, { keys }));
    return true;
  }

  #takeHeld(): HeldRequest[] {
    const held = this.#held;
    this.#held = [];
    this.#heldBytes = 0;
    this.#heldWrites = 0;
    return held;
  }

  /** Starts the steps that are due. Call it at each tick. */
  check(): void {
    const { node, time, store, provenTime } = this.#parts;
    const { expiring } = store();
    if (this.#hasEnded || (expiring.size === 0 && this.#held.length === 0)) return;
    if (this.#retryAt > -Infinity && time.now() < this.#retryAt) return time.scheduleTick(this.#retryAt);
    if (!this.#knowsAllKeys()) return this.#catchUp();
    if (this.#inFlight.has('readIndex')) return;
    this.#clock ??= new KeyClock(node.nodeId, provenTime() - time.now(), expiring.time?.origins ?? []);
    const timeMs = this.#confirmedTimeMs;
    if (timeMs === undefined || time.now() >= this.#nextReadingAt) this.#readClocks(this.#clock, timeMs === undefined);
    if (timeMs === undefined) return;
    if (expiring.firstDeadline <= timeMs) return this.#deleteDueKeys(timeMs);
    time.scheduleTick(time.now() + expiring.firstDeadline - timeMs);
    // Other commands may have deleted the keys that requests wait for.
    for (const held of this.#takeHeld()) this.#releaseOrKeep(held);
  }

  #catchUp(): void {
    if (this.#inFlight.has('readIndex')) return;
    this.#inFlight.add('readIndex');
    const ended = (error?: FlotillaError): void => {
      this.#inFlight.delete('readIndex');
      this.#isCaughtUp ||= error === undefined;
      this.#stepEnded(error);
    };
    this.#parts.node.submitRead(this.#group, { ready: () => ended(), failed: (_slot, error) => ended(error) }, 0);
  }

  #readClocks(clock: KeyClock, isUrgent: boolean): void {
    if (this.#inFlight.has('wallClocks')) return;
    this.#inFlight.add('wallClocks');
    this.#nextReadingAt = this.#parts.time.now() + this.#readingIntervalMs;
    this.#readingIntervalMs = Math.min(2 * this.#readingIntervalMs, READING_MS_MAX);
    const patienceMs = isUrgent && this.#undecidedSince === undefined ? HURRIED_MS : PATIENT_MS;
    readWallClocks(this.#parts, this.#group, patienceMs, (readings) => {
      this.#inFlight.delete('wallClocks');
      if (this.#hasEnded) return;
      if (readings === undefined) this.#stepEnded(notReady('the leader could not read the clocks of a majority'));
      else this.#confirm(clock, readings);
    });
  }

  #confirm(clock: KeyClock, readings: ClockReadings): void {
    const { now } = readings;
    this.#undecidedSince ??= now;
    if (clock.undecidedMs(readings) > DISAGREEMENT_MS && now < this.#undecidedSince + UNDECIDED_MS_MAX) {
      this.#retryAt = now + RETRY_MS;
      return;
    }
    this.#undecidedSince = undefined;
    let refusal: FlotillaError | undefined;
    clock.confirm(readings, (origins) => (refusal = this.#propose(0, { origins })) === undefined);
    this.#stepEnded(refusal);
  }

  #deleteDueKeys(timeMs: number): void {
    if (this.#inFlight.has('checkpoints')) return;
    this.#inFlight.add('checkpoints');
    const count = Math.ceil(this.#parts.store().expiring.due(timeMs, ROUND_KEYS_MAX).length / CHECKPOINT_KEYS_MAX);
    for (let made = 1; made < count; made++) this.#propose(0, {});
    this.#propose(0, {}, (error) => {
      this.#inFlight.delete('checkpoints');
      this.#stepEnded(error);
    });
  }

  #stepEnded(error: FlotillaError | undefined): void {
    if (this.#hasEnded) return;
    const { time, runtime, store } = this.#parts;
    if (error !== undefined) {
      this.#retryAt = time.now() + RETRY_MS;
      // The outcome of the step may be unknown, but the requests were never proposed.
      return this.#failHeld(error.outcome === 'definite' ? error : notLeader(this.#group));
    }
    for (const held of this.#takeHeld()) this.#releaseOrKeep(held);
    if (this.#held.length > 0) runtime.nextTurn(() => this.check());
    else if (store().expiring.size > 0) time.scheduleTick(-Infinity);
  }

  /**
   * Proposes a checkpoint. Returns the error if it is refused at once.
   *
   * @param ended - Called in every case, with the outcome
   */
  #propose(keyspace: number, fields: Partial<KeyCheckpointOperation>, ended?: Proceed): FlotillaError | undefined {
    const { node, leases } = this.#parts;
    let refusal: FlotillaError | undefined;
    const sink: UncopiedSink = {
      leavesBytesUnchanged: true,
      applied: (_slot, group, _index, term) => ended?.(term === this.term ? undefined : notLeader(group)),
      failed: (_slot, error) => {
        refusal = error;
        ended?.(error);
      },
    };
    try {
      const time = { ...leases.timeForLog(this.#group), keyTimeMs: this.timeMs };
      const operation = { kind: 'keyCheckpoint', keys: [], origins: [], ...fields } as const;
      const command = encodeCommand({ keyspace, operation, time });
      node.submit(this.#group, encodeSessionEnvelope({ kind: 'bare', command }), sink, 0);
    } catch (error) {
      sink.failed(0, toFlotillaError(error));
    }
    return refusal;
  }

  /** A new replica needs an origin, and has not seen how much time has passed since the last checkpoint. */
  membersChanged(): void {
    this.#nextReadingAt = -Infinity;
  }

  /** This node no longer leads the group. */
  end(error: FlotillaError): void {
    this.#hasEnded = true;
    this.#failHeld(error);
  }

  #failHeld(error: FlotillaError): void {
    for (const { proceed } of this.#takeHeld()) proceed(error);
  }
}
