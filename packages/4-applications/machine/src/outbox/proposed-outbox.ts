import { utf8Encode } from '@flotilla/bytes/internal';
import { invariant } from '@flotilla/errors';
import {
  AWAITED_PREFIX,
  deployOfTimer,
  encodeChecked,
  FAILED_PREFIX,
  type Failure,
  FAILURES_SUFFIX,
  intactOutboxItem,
  KEPT_TIMER_PREFIX,
  keyWithSuffix,
  OUTBOX_PREFIX,
  type OutboxItem,
  publicItemOf,
  storedCallOf,
  type StoredOutboxItem,
  TRACE_CONTEXT_PREFIX,
  TRACE_SUFFIX,
} from '@flotilla/machine-format/internal';
import { type AttemptName, IMPORTED_SUFFIX } from '@flotilla/protocol/internal';
import type { PendingChanges } from '../instance/pending-changes.js';
import { DELETES_PER_STEP } from '../leader/entry-writer.js';
import { candidateSuffixes, type Pipeline, proposedKey } from '../leader/pipelines.js';
import { putsOfKeptItem, suffixesOfKeptTimer } from '../timers/kept-timers.js';
import type { TimerFailure } from '../timers/timer-failure.js';
import { AT_ONCE } from '../timers/timer-index.js';
import { traceWith } from '../timers/timer-trace.js';
import { checkAttempt, isOrphan } from './attempt-fence.js';
import { attemptOf, interrupted } from './effect-item.js';
import { failuresWith, RECORD_SUFFIXES, type Revise, revisedRecords } from './failure-records.js';
import { EFFECT_PREFIX, isItemId, itemName } from './outgoing.js';

/** An item, with the suffix of its key. */
export interface StoredItem {
  readonly suffix: string;
  readonly item: StoredOutboxItem;
}

/** How an item has ended: with an error, or else with a result. */
export interface Ending extends StoredItem {
  readonly result?: unknown;
  /** See `CommandContext.resultLost`. */
  readonly resultLost?: boolean;
  readonly error?: Failure | undefined;
}

/** An item that has failed for good. It is unheard if neither a `failed` command nor an operator knows of that. */
export interface FailedItem {
  readonly item: OutboxItem;
  readonly isUnheard: boolean;
}

/**
 * Reads the outbox of an instance as it will be once its pending entries apply, and changes it in the next entry. It
 * runs no user code: the entry that deletes an item sets a timer for its `done` or `failed`. So these commands run
 * once, and wait as any timer does for their code and for room.
 */
export class ProposedOutbox {
  readonly changes: PendingChanges;
  /** What the timers that this entry keeps take in it. */
  keptBytes = 0;
  readonly #pipeline: Pipeline;
  /** The suffixes of the effects before this entry, by id. The first `cancel` of a batch reads them. */
  #effects: ReadonlyMap<string | undefined, string> | undefined;

  constructor(pipeline: Pipeline, changes: PendingChanges) {
    this.#pipeline = pipeline;
    this.changes = changes;
  }

  /** The value of a key before this entry. */
  read(suffix: string): Uint8Array | undefined {
    return proposedKey(this.#pipeline, suffix);
  }

  itemAt(suffix: string): StoredOutboxItem | undefined {
    return intactOutboxItem(this.read(suffix));
  }

  /** The waiting or failed item with an id. */
  find(id: string): StoredItem | undefined {
    const timer = this.itemAt(KEPT_TIMER_PREFIX + id);
    if (timer !== undefined) return { suffix: KEPT_TIMER_PREFIX + id, item: timer };
    for (const prefix of [FAILED_PREFIX, OUTBOX_PREFIX]) {
      for (const suffix of candidateSuffixes(this.#pipeline, prefix)) {
        const item = this.#idAt(suffix) === id ? this.itemAt(suffix) : undefined;
        if (item !== undefined) return { suffix, item };
      }
    }
    return undefined;
  }

  /** See `OutgoingParts.keysOfWork`. */
  readonly keysOfWork = (id: string): readonly string[] =>
    isItemId(id) ? this.#keysOfEffect(id) : this.#keysOfKeptTimer(id);

  #keysOfKeptTimer(id: string): readonly string[] {
    const { puts, deletes } = this.changes;
    const keys = suffixesOfKeptTimer(id);
    const isStored = this.read(keys[0]) !== undefined && this.#isAwaited(id) && !deletes.includes(keys[0]);
    return isStored || puts.some(({ suffix }) => suffix === keys[0]) ? keys : [];
  }

  #keysOfEffect(id: string): readonly string[] {
    const { puts, deletes } = this.changes;
    const inThisEntry = puts.map(({ suffix }) => suffix).filter((suffix) => suffix.endsWith(id));
    if (inThisEntry.some((suffix) => suffix.startsWith(EFFECT_PREFIX))) return inThisEntry;
    this.#effects ??= new Map(
      Array.from(candidateSuffixes(this.#pipeline, EFFECT_PREFIX), (suffix) => [this.#idAt(suffix), suffix]),
    );
    const suffix = this.#effects.get(id);
    if (suffix === undefined || this.read(suffix) === undefined || deletes.includes(suffix)) return [];
    return this.#isAwaited(id) ? [suffix, AWAITED_PREFIX + id] : [suffix];
  }

  /** An item whose suffix ends with a position, such as a message, has its id only in its value. */
  #idAt(suffix: string): string | undefined {
    if (suffix.startsWith(KEPT_TIMER_PREFIX)) return suffix.slice(KEPT_TIMER_PREFIX.length);
    const last = suffix.slice(suffix.lastIndexOf('-') + 1);
    return isItemId(last) ? last : this.itemAt(suffix)?.id;
  }

  #isAwaited(id: string): boolean {
    return this.changes.state.head.id !== 0 && this.read(AWAITED_PREFIX + id) !== undefined;
  }

  rewrite(suffix: string, item: StoredOutboxItem): void {
    invariant(this.itemAt(suffix)?.id === item.id, () => `the item ${item.id} would replace another at ${suffix}`);
    this.changes.rewrite(suffix, encodeChecked(item));
  }

  /** Deletes an item, and tells no command. */
  delete(suffix: string): void {
    const { deletes } = this.changes;
    invariant(this.read(suffix) !== undefined && !deletes.includes(suffix), () => `the item at ${suffix} ends twice`);
    const id = this.#idAt(suffix);
    deletes.push(suffix);
    if (id !== undefined && this.#isAwaited(id)) deletes.push(AWAITED_PREFIX + id);
  }

  /** Ends items that wait, and returns those that have failed. */
  end(endings: readonly Ending[], nowMs: number): readonly FailedItem[] {
    const failures = endings.flatMap((ending) => this.#end(ending, nowMs) ?? []);
    // What an operator has dropped, and no command hears of, leaves no record.
    const unrecorded = endings.filter(({ item }) => item.dropped === true && item.failed === undefined);
    const records = failures.map(({ item }) => item).filter(({ id }) => !unrecorded.some(({ item }) => item.id === id));
    if (records.length > 0 && this.changes.state.head.id !== 0)
      this.changes.puts.push({ suffix: FAILURES_SUFFIX, value: failuresWith(this.read(FAILURES_SUFFIX), records) });
    return failures;
  }

  #end({ suffix, item, result, resultLost = false, error }: Ending, nowMs: number): FailedItem | undefined {
    invariant(suffix.startsWith(OUTBOX_PREFIX), () => `the key ${suffix} is not in the outbox, and cannot end`);
    invariant(error === undefined || result === undefined, () => `the item ${item.id} both succeeded and failed`);
    const { changes } = this;
    const command = this.#isAwaited(item.id) ? item[error === undefined ? 'done' : 'failed'] : undefined;
    const failed = error && {
      ...item,
      failures: item.failures + 1,
      error,
      retryAtMs: undefined,
      failedAtMs: Math.floor(nowMs),
    };
    const isUnheard = failed !== undefined && command === undefined && item.dropped !== true;
    if (isUnheard) {
      // The instance goes on awaiting it, so that `done` runs if an operator's retry succeeds.
      changes.deletes.push(suffix);
      changes.puts.push({ suffix: FAILED_PREFIX + itemName(nowMs, item.id), value: encodeChecked(failed) });
    } else {
      this.delete(suffix);
    }
    if (command !== undefined) {
      const args = [error ?? result, ...(item.args ?? [])];
      const argumentsTaken = item[error === undefined ? 'takenByDone' : 'takenByFailed'];
      const deploy = args.length === 1 ? undefined : item[item.to === undefined ? 'deploy' : 'senderDeploy'];
      const timer = this.#tell({ ...item, name: command, args, argumentsTaken, deploy, resultLost });
      if (item.trace !== undefined)
        changes.puts.push({ suffix: TRACE_CONTEXT_PREFIX + timer, value: utf8Encode(item.trace) });
    }
    return failed && { item: publicItemOf(failed), isUnheard };
  }

  /** Sets the timer for a `done` or `failed`, and returns its id. */
  #tell({ id, name, args = [], version, argumentsTaken, deploy, resultLost = false }: StoredOutboxItem): string {
    const notes = { version, argumentsTaken, deploy, work: { id, resultLost } };
    return this.changes.setTimer(AT_ONCE, storedCallOf(name, args), notes);
  }

  /** Adds timers to the record of those that have failed. */
  noteFailedTimers(failures: readonly TimerFailure[], nowMs: number): void {
    if (failures.length > 0)
      this.changes.puts.push({ suffix: TRACE_SUFFIX, value: traceWith(this.read(TRACE_SUFFIX), failures, nowMs) });
  }

  /** Deletes a timer that waits, with its trace context. */
  dropTimer(id: string): void {
    this.changes.dropTimer(id);
    if (this.read(TRACE_CONTEXT_PREFIX + id) !== undefined) this.changes.deletes.push(TRACE_CONTEXT_PREFIX + id);
  }

  /** Keeps the item of a timer as failed work. */
  keepTimer(item: StoredOutboxItem): void {
    const puts = putsOfKeptItem(item);
    this.changes.puts.push(...puts);
    this.keptBytes += puts.reduce((sum, put) => sum + put.suffix.length + put.value.length, 0);
  }

  /** Runs a kept timer again, unless its instance is gone. */
  retryCommand({ suffix, item }: StoredItem): void {
    if (this.#isAwaited(item.id)) {
      const isForced = (item.deploy === undefined && deployOfTimer(item.id) !== undefined) || undefined;
      if (item.dueAtMs === undefined) this.#tell(item);
      else this.changes.putTimerBack(item.id, { ...storedCallOf(item.name, item.args ?? []), isForced });
    }
    this.delete(suffix);
  }

  /** Call it if the entry removes the instance. `FailureExpiry` deletes the kept timers that are too many for it. */
  deleteKeptTimers(): void {
    const { changes } = this;
    changes.puts = changes.puts.filter(({ suffix }) => !suffix.startsWith(KEPT_TIMER_PREFIX));
    const deleted = new Set(changes.deletes);
    for (const suffix of candidateSuffixes(this.#pipeline, KEPT_TIMER_PREFIX)) {
      if (deleted.size >= DELETES_PER_STEP) break;
      if (deleted.has(suffix) || this.read(suffix) === undefined) continue;
      deleted.add(suffix);
      changes.deletes.push(suffix);
    }
  }

  /** Changes or drops the records of the last failures. Returns whether it has found any to change. */
  reviseRecords(revise: Revise): boolean {
    const { changes } = this;
    const changed = RECORD_SUFFIXES.filter((suffix) => {
      const stored = changes.state.head.id === 0 ? undefined : this.read(suffix);
      const revised = stored && revisedRecords(suffix, stored, revise);
      if (revised === stored) return false;
      if (revised === undefined) changes.deletes.push(suffix);
      else changes.rewrite(suffix, revised);
      return true;
    });
    changes.needsNewHead ||= changed.length > 0;
    return changed.length > 0;
  }

  /**
   * Lets the entry depend on an attempt, and returns the version that ordered its effect.
   *
   * @throws {FlotillaError} Aborted unless it is the present one
   */
  requireAttempt(attempt: AttemptName): number | undefined {
    const { state, deletes, required } = this.changes;
    const read = (suffix: string): Uint8Array | undefined => (deletes.includes(suffix) ? undefined : this.read(suffix));
    const present = checkAttempt(attempt, state.head, read);
    required.push(...present.required.filter((suffix) => !required.includes(suffix)));
    return present.version;
  }

  /** Interrupts an attempt whose state an import has replaced, so that it starts again. Returns whether it did. */
  interruptIfImported({ suffix, runner, number }: AttemptName): boolean {
    const { store, address } = this.#pipeline;
    const importedAt = store.latest(address.stored + IMPORTED_SUFFIX)?.mod;
    if (importedAt === undefined) return false;
    const begunAt = store.latest(keyWithSuffix(address.stored, suffix))?.mod ?? Infinity;
    const item = begunAt < importedAt ? this.itemAt(suffix) : undefined;
    if (item?.runner !== runner || attemptOf(item) !== number || this.isOrphan(item)) return false;
    this.rewrite(suffix, interrupted(item, 'stop'));
    return true;
  }

  isOrphan(item: StoredOutboxItem): boolean {
    return isOrphan(item, this.changes.state.head, (suffix) => this.read(suffix));
  }
}
