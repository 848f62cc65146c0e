import { checkSize, limitExceeded } from '@flotilla/errors/internal';
import type { Call } from '@flotilla/protocol/internal';
import { encodeTimer, type Head, timerIdOf, type TimerNotes } from '@flotilla/machine-format/internal';

/** With the parts of its state, an instance stays within the keys that one command may delete. */
const TIMERS_MAX = 90_000;
/** What one command may set and cancel. It leaves room in the entry for a part of the state and of the reply. */
const COMMAND_BYTES_MAX = 512 * 1_024;
/** What a timer takes beside its command, roughly: in an entry, and in the store. */
const ENTRY_BYTES = 32;
const STORED_BYTES = 100;

/** Encoded timers by id. Undefined: the timer is deleted. */
type ChangedTimers = ReadonlyMap<string, Uint8Array | undefined>;

/** The timers of an instance at one moment. */
export interface Timers extends Pick<Head, 'timers' | 'timersSet'> {
  timerOf(id: string): Uint8Array | undefined;
}

/** What one command, or one batch, does to the timers of an instance. Its base stays as it is. */
export class TimerChanges implements Timers {
  timers: number;
  timersSet: number;
  /** The bytes that the changes take in an entry, at most. */
  bytes = 0;
  /** By how many bytes they make the instance grow. */
  growth = 0;
  readonly #base: Timers;
  readonly #bytesMax: number;
  readonly #changed = new Map<string, Uint8Array | undefined>();

  /** @param bytesMax The limit for `bytes` */
  constructor(base: Timers, bytesMax: number = COMMAND_BYTES_MAX) {
    this.#bytesMax = bytesMax;
    this.#base = base;
    this.timers = base.timers;
    this.timersSet = base.timersSet;
  }

  get changed(): ChangedTimers {
    return this.#changed;
  }

  timerOf(id: string): Uint8Array | undefined {
    return this.#changed.has(id) ? this.#changed.get(id) : this.#base.timerOf(id);
  }

  /** Returns the timer's id. @throws {FlotillaError} LimitExceeded */
  set(atMs: number, call: Call, notes?: TimerNotes): string {
    const id = timerIdOf(atMs, this.timersSet, notes);
    this.add(id, call, notes?.work?.id.length);
    this.timersSet++;
    return id;
  }

  /** Adds a timer under an id that `set` has given. @throws {FlotillaError} LimitExceeded */
  add(id: string, call: Call, workIdBytes: number = 0): void {
    if (this.timers >= TIMERS_MAX) {
      const message = `an instance can have ${TIMERS_MAX} timers; nothing was changed`;
      throw limitExceeded('timers of one instance', TIMERS_MAX, this.timers + 1, message);
    }
    const timer = encodeTimer(call);
    this.#count(ENTRY_BYTES + workIdBytes + timer.length);
    this.timers++;
    this.growth += STORED_BYTES + timer.length;
    this.#changed.set(id, timer);
  }

  /** Returns whether the timer was waiting. @throws {FlotillaError} LimitExceeded */
  delete(id: string): boolean {
    const timer = this.timerOf(id);
    if (timer === undefined) return false;
    this.#count(ENTRY_BYTES);
    // The head does not count a timer that a client has written.
    this.timers = Math.max(0, this.timers - 1);
    this.growth -= STORED_BYTES + timer.length;
    this.#record(id, undefined);
    return true;
  }

  /** Takes over changes that were made on top of these. */
  adopt(later: TimerChanges): void {
    this.timers = later.timers;
    this.timersSet = later.timersSet;
    this.bytes += later.bytes;
    for (const [id, timer] of later.#changed) this.#record(id, timer);
  }

  #count(bytes: number): void {
    checkSize('the timers that one command sets and cancels', this.bytes + bytes, this.#bytesMax);
    this.bytes += bytes;
  }

  /** A timer that is set and deleted here leaves no trace. */
  #record(id: string, timer: Uint8Array | undefined): void {
    if (timer !== undefined || !this.#changed.delete(id)) this.#changed.set(id, timer);
  }
}
