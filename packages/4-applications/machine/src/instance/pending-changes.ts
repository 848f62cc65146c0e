import { equals } from '@flotilla/bytes';
import { checkSize } from '@flotilla/errors/internal';
import { type Call, VALUE_BYTES_MAX } from '@flotilla/protocol/internal';
import {
  applyPatch,
  encodeChecked,
  type InstanceState,
  notePatch,
  sizeOf,
  SMALL_BYTES_MAX,
  STATE_LIMIT,
  type TimerCommand,
  type TimerNotes,
} from '@flotilla/machine-format/internal';
import { type Indexed, NOT_INDEXED } from '../indexes/entry-lists.js';
import { bytesOfEntries, type IndexValues } from '../indexes/index-code.js';
import { EFFECT_PREFIX, KEY_BYTES, type Outgoing } from '../outbox/outgoing.js';
import { TimerChanges, type Timers } from '../timers/timer-changes.js';
import type { Put } from './change-entry.js';
import type { Run } from './machine-code.js';

/** The patches and timers of one entry. With a reply and the head, they stay within the limit of a request. */
export const PATCH_BYTES_MAX: number = 1_200 * 1_024;

/** A smaller state costs less as a whole than a further part does. */
const APPEND_FROM_BYTES = 256;

/** The runs that have changed a state in memory, and are not in an entry yet. */
export class PendingChanges {
  readonly state: InstanceState;
  /** Encoded. Undefined if the state must be saved whole. */
  patches: Uint8Array[] | undefined;
  patchBytes = 0;
  /** Whether a patch has an `APPEND`. */
  appends = false;
  growth = 0;
  /** The time of the last change, in ms since 1970. */
  timeMs: number;
  /** No run may follow one that removes the instance. */
  removesInstance = false;
  /** Undefined until a run changes any. */
  timerChanges: TimerChanges | undefined;
  timers: Timers;
  /** Whether the head must change, so that no entry applies that was made without knowing of this one. */
  needsNewHead = false;
  /**
   * What becomes of the keys of effects and messages. The entry applies only if those in `deletes` and `required`
   * exist.
   */
  puts: Put[] = [];
  readonly deletes: string[] = [];
  readonly required: string[] = [];
  /** The new effects and messages. */
  outgoing = 0;
  /** What the indexes give for the new state, if its run has computed that. */
  values: IndexValues | undefined;
  /** The index entries of the new state, once `setEntries` is called. */
  indexed: Indexed | undefined;
  #hasNewState = false;
  #outgoingBytes = 0;
  readonly #readEntries: (() => Uint8Array | undefined) | undefined;
  #entriesBefore: Uint8Array | undefined;

  /**
   * @param timerOf The timers that belong to the state; by default, none is known
   * @param readEntries Gives the list of the state's index entries. Without it, the changes leave that list alone
   */
  constructor(
    state: InstanceState,
    timerOf: Timers['timerOf'] = () => undefined,
    readEntries?: () => Uint8Array | undefined,
  ) {
    this.#readEntries = readEntries;
    this.timers = { timers: state.head.timers, timersSet: state.head.timersSet, timerOf };
    this.state = state;
    this.timeMs = state.head.timeMs;
    this.patches = state.head.former === undefined ? [] : undefined;
  }

  /** The bytes of patches, timers, effects and messages. */
  get bytes(): number {
    return this.patchBytes + this.#outgoingBytes + (this.timerChanges?.bytes ?? 0);
  }

  /** Whether the entry keeps the indexes of its code right. Those of tenants have none. */
  get keepsIndexes(): boolean {
    return this.#readEntries !== undefined;
  }

  /** The list of index entries to store; undefined if the stored one is right. */
  get newEntries(): Uint8Array | undefined {
    const list = this.keepsIndexes ? this.indexed?.list : undefined;
    return list === undefined || equals(list, this.storedEntries) ? undefined : list;
  }

  get storedEntries(): Uint8Array {
    return (this.#entriesBefore ??= this.#readEntries?.() ?? NOT_INDEXED.list);
  }

  /** Whether `setEntries` must be called before the entry is written. */
  get needsIndexing(): boolean {
    return this.#hasNewState && this.keepsIndexes && !this.removesInstance && this.indexed === undefined;
  }

  setEntries(indexed: Indexed): void {
    this.indexed = indexed;
    this.growth += bytesOfEntries(indexed.list) - bytesOfEntries(this.storedEntries);
  }

  /** By how many bytes a run makes its instance grow, with its creation or migration. Index entries do not count. */
  growthOf({ base, growth, timers, outgoing, removesInstance }: Run): number {
    const own = base.size + growth + (timers?.growth ?? 0);
    return (removesInstance ? 0 : own) + (outgoing?.bytes ?? 0) - this.state.current.size;
  }

  /** Lets a run count. @throws {FlotillaError} LimitExceeded, and then changes nothing */
  accept(run: Run, timeMs: number): void {
    const growth = this.growthOf(run);
    if (run.removesInstance) this.removesInstance = true;
    else this.#changeState(run);
    if (run.deleted !== undefined) [this.#hasNewState, this.values] = [true, run.values];
    if (run.timers !== undefined) this.#changeTimers(run.timers);
    if (run.outgoing !== undefined) this.#changeOutbox(run.outgoing);
    if (this.bytes > PATCH_BYTES_MAX) this.patches = undefined;
    this.growth += growth;
    this.timeMs = timeMs;
  }

  #changeOutbox({ puts, cancelled, count, bytes }: Outgoing): void {
    this.puts.push(...puts);
    this.outgoing += count;
    this.needsNewHead ||= puts.some(({ suffix }) => suffix.startsWith(EFFECT_PREFIX));
    this.#outgoingBytes += bytes + cancelled.size * KEY_BYTES;
    if (cancelled.size === 0) return;
    // An effect that is ordered and cancelled in one entry is never stored.
    const stored = new Set(cancelled);
    this.puts = this.puts.filter(({ suffix }) => !stored.delete(suffix));
    this.deletes.push(...stored);
  }

  /** Gives a key a new value. The entry applies only if the key still exists. */
  rewrite(suffix: string, value: Uint8Array): void {
    this.needsNewHead = true;
    this.required.push(suffix);
    this.puts.push({ suffix, value });
  }

  /** Sets a timer that no command has asked for, as `TimerChanges.set` does. It may fill a whole value. */
  setTimer(atMs: number, call: Call, notes: TimerNotes): string {
    const changes = new TimerChanges(this.timers, VALUE_BYTES_MAX);
    const id = changes.set(atMs, call, notes);
    this.#changeTimers(changes);
    return id;
  }

  /** Lets a kept timer wait again. It has its old id, which the state may have stored. */
  putTimerBack(id: string, call: TimerCommand): void {
    const changes = new TimerChanges(this.timers);
    changes.add(id, call);
    this.#changeTimers(changes);
  }

  /** Deletes a timer whose command does not count. */
  dropTimer(id: string): void {
    const changes = new TimerChanges(this.timers);
    changes.delete(id);
    this.#changeTimers(changes);
  }

  #changeTimers(changes: TimerChanges): void {
    if (changes.bytes === 0) return;
    this.timers = this.timerChanges ??= new TimerChanges(this.timers);
    this.timerChanges.adopt(changes);
  }

  #changeState(run: Run): void {
    const { state } = this;
    const { base, patch, deleted = base.deleted } = run;
    if (patch === undefined && base === state.current && deleted === base.deleted) return;
    const size = base.size + run.growth;
    if (size > state.current.size) checkSize(STATE_LIMIT.what, size, STATE_LIMIT.bytesMax);
    this.appends ||= run.appends === true;
    if (base !== state.current || state.head.parts === 0 || this.fitsInHead(size)) this.patches = undefined;
    if (patch !== undefined) this.#keep(patch);
    if (deleted !== undefined && deleted !== base.deleted) this.#keep(notePatch(deleted));
    const value = patch === undefined ? base.value : (applyPatch(base.value, patch) as object);
    state.current = { version: base.version, value, size, deleted };
    state.converted = undefined;
  }

  /** A small state is saved whole with each change, unless text is being appended to it. */
  fitsInHead(size: number): boolean {
    return size <= (this.appends ? APPEND_FROM_BYTES : SMALL_BYTES_MAX);
  }

  /** A patch is encoded at once, because its values join the state, where later runs change them. */
  #keep(patch: unknown): void {
    if (this.patches === undefined) return;
    const bytes = sizeOf(patch) <= PATCH_BYTES_MAX ? encodeChecked(patch) : undefined;
    this.patchBytes += bytes?.length ?? PATCH_BYTES_MAX;
    if (bytes === undefined) this.patches = undefined;
    else this.patches.push(bytes);
  }
}
