import { concat } from '@flotilla/bytes';
import { invariant } from '@flotilla/errors';
import {
  absentState,
  encodeChecked,
  encodeHead,
  type Head,
  MAILBOX,
  NO_HEAD,
  notePatch,
  partSuffix,
  piecesOf,
  replySuffix,
  SAVE_DELETES_UNTIL,
  savePrefix,
  savingPatch,
  type Steps,
  TIMER_PREFIX,
} from '@flotilla/machine-format/internal';
import { ENTRIES_SUFFIX } from '@flotilla/protocol/internal';
import { NOT_INDEXED } from '../indexes/entry-lists.js';
import { type ChangeEntry, emptyEntry, type Indexing, type Put } from '../instance/change-entry.js';
import type { PendingChanges } from '../instance/pending-changes.js';

const PART_BYTES = 256 * 1_024;
/** What a part costs beside its value, roughly. */
const PART_OVERHEAD_BYTES = 100;
/** Bounds the keys that a save or a removal deletes. */
const PARTS_MAX = 8_192;

/** A replica deletes this many timers within about 10 ms. */
export const DELETES_PER_STEP = 2_000;
const HEAD_SUFFIX = '';

/** Logs an entry that prepares a later one. Resolves when it is applied. */
export type Stage = (entry: ChangeEntry) => Promise<unknown>;

type Layout = Pick<Head, 'saveId' | 'parts' | 'partBytes' | 'inline' | 'hasAppends'>;

/**
 * Turns the changes of one batch into an entry. What does not fit is staged by earlier entries, under keys that no head
 * names. Only the last entry writes the head, so the change applies whole or not at all.
 */
export class EntryWriter {
  readonly #changes: PendingChanges;
  readonly #base: Head;
  readonly #id: number;
  readonly #stage: Stage;
  readonly #staged: string[] = [];
  readonly #puts: Put[] = [];

  /** @param id The id of the new state */
  constructor(changes: PendingChanges, id: number, stage: Stage) {
    this.#changes = changes;
    this.#base = changes.state.head;
    this.#id = id;
    this.#stage = stage;
  }

  /**
   * Returns the last entry, and gives the state in memory its new head.
   *
   * @param mayLeaveTimers Whether a removal may leave its timers to later entries
   */
  *write(wholeReply: Uint8Array, mayLeaveTimers: boolean): Steps<ChangeEntry> {
    let reply = wholeReply;
    for (let part = 1; reply.length > PART_BYTES; reply = reply.subarray(PART_BYTES)) {
      yield this.#stagePart(replySuffix(this.#id, part++), reply.subarray(0, PART_BYTES));
    }
    const { removesInstance, timerChanges, state, puts, required } = this.#changes;
    const changed = [...(timerChanges?.changed ?? [])];
    const deletes = changed.filter(([, value]) => value === undefined).map(([id]) => TIMER_PREFIX + id);
    deletes.push(...this.#changes.deletes);
    const mailbox = puts.filter(({ suffix }) => suffix.startsWith(MAILBOX));
    const entry = {
      ...emptyEntry(this.#base.id, reply),
      staged: [...this.#staged, ...required],
      deletes,
      puts: mailbox,
    };
    if (removesInstance) {
      Object.assign(state, absentState());
      if (!mayLeaveTimers || this.#base.timers <= DELETES_PER_STEP) return { ...entry, removesInstance };
      if (this.#changes.keepsIndexes) mailbox.push({ suffix: ENTRIES_SUFFIX, value: NOT_INDEXED.list });
      return { ...entry, deletes: [...deletes, HEAD_SUFFIX], keepOnly: savePrefix(this.#id) };
    }
    for (const [id, value] of changed) if (value !== undefined) this.#puts.push({ suffix: TIMER_PREFIX + id, value });
    this.#puts.push(...puts.filter(({ suffix }) => !suffix.startsWith(MAILBOX)));
    const { newEntries, keepsIndexes, indexed } = this.#changes;
    // The entry that creates an instance first deletes all that is left under its key.
    const list = this.#base.id === 0 && keepsIndexes && indexed?.list.length ? indexed.list : newEntries;
    if (list !== undefined) this.#puts.push({ suffix: ENTRIES_SUFFIX, value: list });
    for (const { suffix } of this.#puts) {
      invariant(suffix >= SAVE_DELETES_UNTIL, () => `the next save of the state would delete the key ${suffix}`);
    }
    const keepOnly = yield* this.#writeState(list !== undefined);
    // The leader has deleted the timers of a predecessor that it knew of. One whose store lagged may have missed some.
    const startsClean = this.#base.id === 0 && this.#puts.length > 0 && this.#staged.length === 0;
    const staged = [...this.#staged, ...required];
    return {
      ...entry,
      staged,
      keepOnly,
      removesInstance: startsClean,
      puts: [...mailbox, ...this.#puts],
      indexing: this.#indexing,
    };
  }

  get #indexing(): Indexing | undefined {
    const { keepsIndexes, indexed } = this.#changes;
    if (!keepsIndexes || this.#puts.at(-1)?.suffix !== HEAD_SUFFIX || indexed?.signatures === '') return undefined;
    return indexed === undefined ? { kind: 'unchanged' } : { kind: 'changed', signatures: indexed.signatures };
  }

  /**
   * Returns the entry's `keepOnly`. New timers and new index entries need a new head, since later entries build on
   * them.
   */
  *#writeState(hasNewEntries: boolean): Steps<string | undefined> {
    const { state, patches, timerChanges, needsNewHead } = this.#changes;
    const base = this.#base;
    if (patches === undefined || (patches.length > 0 && this.#isSaveDue)) {
      this.#putHead(this.#changes.fitsInHead(state.current.size) ? this.#saveInHead() : yield* this.#saveInParts());
      return base.parts > 0 || base.former !== undefined ? savePrefix(this.#id) : undefined;
    }
    if (patches.length > 0) this.#putHead(this.#append(concat(patches)));
    else if ((timerChanges !== undefined || hasNewEntries || needsNewHead) && base.id !== 0) this.#putHead(base);
    return undefined;
  }

  /** A save costs as much as the state is large, so it waits until the parts take twice that. */
  get #isSaveDue(): boolean {
    const { parts, partBytes } = this.#base;
    const { patchBytes, state } = this.#changes;
    return parts >= PARTS_MAX || partBytes + patchBytes + parts * PART_OVERHEAD_BYTES > 2 * state.current.size;
  }

  #append(bytes: Uint8Array): Layout {
    const { saveId, partBytes } = this.#base;
    let { parts } = this.#base;
    for (let at = 0; at < bytes.length; at += PART_BYTES) {
      this.#puts.push({ suffix: partSuffix(saveId, parts++), value: bytes.subarray(at, at + PART_BYTES) });
    }
    const hasAppends = this.#base.hasAppends === true || this.#changes.appends;
    return { saveId, parts, partBytes: partBytes + bytes.length, inline: NO_HEAD.inline, hasAppends };
  }

  #saveInHead(): Layout {
    const { value, deleted } = this.#changes.state.current;
    return { saveId: 0, parts: 0, partBytes: 0, inline: encodeChecked(savingPatch(value, deleted)) };
  }

  *#saveInParts(): Steps<Layout> {
    const { value, size, deleted } = this.#changes.state.current;
    let rest = NO_HEAD.inline;
    let parts = 0;
    for (const piece of piecesOf(value)) {
      for (rest = concat([rest, encodeChecked(piece)]); rest.length > PART_BYTES; rest = rest.subarray(PART_BYTES)) {
        yield this.#stagePart(partSuffix(this.#id, parts++), rest.subarray(0, PART_BYTES));
      }
      yield;
    }
    if (deleted !== undefined) rest = concat([rest, encodeChecked(notePatch(deleted))]);
    this.#puts.push({ suffix: partSuffix(this.#id, parts++), value: rest });
    // The save counts by the state's own measure, or one that encodes poorly would at once be due again.
    return { saveId: this.#id, parts, partBytes: size, inline: NO_HEAD.inline };
  }

  #putHead({ saveId, parts, partBytes, inline, hasAppends }: Layout): void {
    const { state, timeMs } = this.#changes;
    const { version, size } = state.current;
    const { timers, timersSet } = this.#changes.timers;
    state.head = {
      id: this.#id,
      version,
      timeMs,
      size,
      saveId,
      parts,
      partBytes,
      timers,
      timersSet,
      inline,
      hasAppends,
    };
    this.#puts.push({ suffix: HEAD_SUFFIX, value: encodeHead(state.head) });
  }

  /**
   * The first part also deletes what an interrupted change has left. A `former` head still needs its other keys.
   *
   * An empty part 0 of the reply tells staged parts from imported ones. Each entry puts it, since a removal may come
   * between two.
   */
  #stagePart(suffix: string, value: Uint8Array): Promise<unknown> {
    const { id, saveId, former } = this.#base;
    const isFirst = this.#staged.length === 0;
    const keepOnly = isFirst && former === undefined ? savePrefix(saveId) : undefined;
    const mark = { suffix: replySuffix(this.#id, 0), value: new Uint8Array(0) };
    if (isFirst) this.#staged.push(mark.suffix);
    this.#staged.push(suffix);
    return this.#stage({ ...emptyEntry(id), keepOnly, puts: [mark, { suffix, value }] });
  }
}
