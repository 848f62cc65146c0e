import {
  APPEND,
  checkFieldNames,
  copyOf,
  type Edit,
  ENTRIES,
  entriesOf,
  type Fields,
  isContainer,
  isEqual,
  isObject,
  ITEMS,
  kindOf,
  type Patch,
  type Path,
  REPLACE,
  sizeOf,
  type Splice,
  STATE_LIMIT,
  StorableCheck,
} from '@flotilla/machine-format/internal';
import type { EntriesOverlay, Entry } from './entries-overlay.js';
import { ItemsOverlay } from './items-overlay.js';

/** The overlay behind each proxy of a draft. */
export type Overlays = Map<unknown, EntriesOverlay | ItemsOverlay>;

/** How a run has changed a state. */
export interface Changes {
  /** Undefined if nothing has changed. It shares no object with the state or with user code. */
  readonly patch: Patch | undefined;
  /** By how many bytes the state grows; negative if it shrinks. */
  readonly growth: number;
  /** Whether the patch has an `APPEND`. */
  readonly appends?: boolean;
}

/** A shorter string is replaced whole. It may be an id or a status that only happens to begin as the last one did. */
const APPEND_FROM_LENGTH = 32;

/** The entries of a container after a run: those that may have changed in place, and those that left or came. */
interface EntryChanges {
  readonly touched: Iterable<Entry>;
  readonly removed: Iterable<unknown>;
  readonly added: Iterable<Entry>;
}

/**
 * Compares a state with what user code has made of it. Where an overlay knows what was touched, it looks only there.
 */
export class Comparison {
  readonly #overlays: Overlays;
  readonly #path: Path = ['state'];
  /** One check counts all new parts, since they end up in one state. */
  readonly #check = new StorableCheck(STATE_LIMIT);
  readonly #mayAppend: boolean;
  #growth = 0;
  #appends = false;

  constructor(overlays: Overlays, mayAppend: boolean) {
    this.#mayAppend = mayAppend;
    this.#overlays = overlays;
  }

  /** @throws {FlotillaError} InvalidArgument if a new part cannot be stored; LimitExceeded */
  changes(before: object, after: unknown): Changes {
    return { patch: this.#compare(before, after), growth: this.#growth, appends: this.#appends };
  }

  #compare(before: unknown, after: unknown): Patch | undefined {
    const kind = kindOf(before);
    if (!isContainer(kind) || kind !== kindOf(after)) return this.#compareWhole(before, after);
    const overlay = this.#overlays.get(after);
    if (overlay !== undefined && overlay.base === before) {
      return overlay instanceof ItemsOverlay ? this.#overlaidItems(overlay) : this.#entries(before, overlay);
    }
    if (kind === 'array') return this.#items(before as unknown[], after as unknown[]);
    if (kind === 'object') {
      checkFieldNames(after as object, this.#path);
      if (hasSameNames(before as Fields, after as Fields)) return this.#fields(before as Fields, after as Fields);
    }
    const changes = entryChangesOf(before, after);
    return changes === undefined ? this.#compareWhole(before, after) : this.#entries(before, changes);
  }

  #compareWhole(before: unknown, after: unknown): Patch | undefined {
    if (isEqual(before, after)) return undefined;
    this.#check.value(after, this.#path);
    this.#growth -= sizeOf(before);
    const taken = this.#taken(after);
    const added = this.#mayAppend ? appendedText(before, after) : undefined;
    this.#appends ||= added !== undefined;
    return added === undefined ? [REPLACE, taken] : [APPEND, added];
  }

  #compareAt(step: Path[number], before: unknown, after: unknown): Patch | undefined {
    if (Object.is(before, after)) return undefined;
    this.#path.push(step);
    const patch = this.#compare(before, after);
    this.#path.pop();
    return patch;
  }

  #taken(value: unknown): unknown {
    const copy = copyOf(value);
    this.#growth += sizeOf(copy);
    return copy;
  }

  /** The usual case, and the only one for a record that was merely read. */
  #fields(before: Fields, after: Fields): Patch | undefined {
    const edits: Edit<string>[] = [];
    for (const name in before) this.#addEdit(edits, name, before[name], after[name]);
    return edits.length === 0 ? undefined : [ENTRIES, edits, [], []];
  }

  #entries(container: unknown, changes: EntryChanges): Patch | undefined {
    const kind = kindOf(container);
    const before = entriesOf(container);
    const stepOf = (key: unknown): Path[number] => (kind === 'object' ? (key as string) : { mapKey: key });
    const edits: Edit<unknown>[] = [];
    for (const [key, value] of changes.touched) {
      const patch = this.#compareAt(stepOf(key), before.get(key), value);
      if (patch !== undefined) edits.push([key, patch]);
    }
    const removed = [...changes.removed];
    for (const key of removed) this.#growth -= sizeOf(key) + (kind === 'set' ? 0 : sizeOf(before.get(key)));
    const added: unknown[] = [];
    for (const [key, value] of changes.added) {
      if (kind === 'set') this.#check.part(this.#path, before.size - removed.length + added.length / 2, key);
      else this.#check.part(this.#path, stepOf(key), value);
      added.push(this.#taken(key), kind === 'set' ? undefined : this.#taken(value));
    }
    return edits.length + removed.length + added.length === 0 ? undefined : [ENTRIES, edits, removed, added];
  }

  /** Skips what is equal at both ends, so that an insertion or a removal does not count the items that it moves. */
  #items(before: readonly unknown[], after: readonly unknown[]): Patch | undefined {
    if (before.length === after.length) return itemsPatch(this.#itemEdits(before, after), []);
    this.#check.expectItems(after.length - before.length);
    const shorter = Math.min(before.length, after.length);
    let head = 0;
    while (head < shorter && isEqual(before[head], after[head])) head++;
    let tail = 0;
    while (head + tail < shorter && isEqual(before.at(-1 - tail), after.at(-1 - tail))) tail++;
    return itemsPatch(
      [],
      [this.#splice(head, before.slice(head, before.length - tail), after.slice(head, after.length - tail))],
    );
  }

  #overlaidItems(overlay: ItemsOverlay): Patch | undefined {
    const { base, cells, touched, runs } = overlay;
    const edits: Edit<number>[] = [];
    for (const cell of touched) if (cell in cells) this.#addEdit(edits, cell, base[cell], cells[cell]);
    const splices: Splice[] = [];
    /** Where the last run of the base ended: in the new array, and in the base. */
    let [at, next] = [0, 0];
    let inserted: unknown[] = [];
    for (const { from, to } of [...runs, { from: base.length, to: base.length }]) {
      if (from > base.length) {
        for (let cell = from; cell < to; cell++) inserted.push(overlay.insertedAt(cell));
        continue;
      }
      // An item that was popped, changed and pushed again keeps most of its content.
      if (from === next + 1 && inserted.length === 1) this.#addEdit(edits, next, base[next], inserted[0]);
      else if (from > next || inserted.length > 0) splices.push(this.#splice(at, base.slice(next, from), inserted));
      [at, next, inserted] = [at + inserted.length + to - from, to, []];
    }
    return itemsPatch(edits, splices);
  }

  #itemEdits(before: readonly unknown[], after: readonly unknown[]): Edit<number>[] {
    const edits: Edit<number>[] = [];
    for (let at = 0; at < before.length; at++) this.#addEdit(edits, at, before[at], after[at]);
    return edits;
  }

  #addEdit<Step extends number | string>(edits: Edit<Step>[], step: Step, before: unknown, after: unknown): void {
    const patch = this.#compareAt(step, before, after);
    if (patch !== undefined) edits.push([step, patch]);
  }

  #splice(at: number, removed: readonly unknown[], inserted: readonly unknown[]): Splice {
    for (const item of removed) this.#growth -= sizeOf(item);
    for (const [offset, item] of inserted.entries()) this.#check.part(this.#path, at + offset, item);
    return [at, removed.length, Array.from(inserted, (item) => this.#taken(item))];
  }
}

function hasSameNames(before: Fields, after: Fields): boolean {
  const names = Object.keys(after);
  let at = 0;
  for (const name in before) if (name !== names[at++]) return false;
  return at === names.length;
}

function appendedText(before: unknown, after: unknown): string | undefined {
  if (typeof before !== 'string' || typeof after !== 'string' || before.length < APPEND_FROM_LENGTH) return undefined;
  // `startsWith` compares character by character, and is many times slower.
  const start = after.slice(0, before.length);
  return start === before ? after.slice(before.length) : undefined;
}

function itemsPatch(edits: readonly Edit<number>[], splices: readonly Splice[]): Patch | undefined {
  return edits.length + splices.length === 0 ? undefined : [ITEMS, edits, splices];
}

/** Keys that keep their order stay, and all others are removed or added. Undefined if an old key is an object. */
function entryChangesOf(before: unknown, after: unknown): EntryChanges | undefined {
  const [earlier, entries] = [entriesOf(before), entriesOf(after)];
  const isObjectWithFields = kindOf(after) === 'object';
  // An object lists its integer keys first, so a new one must not count as moving the others.
  const { integers = [], keys = [] } = Object.groupBy(entries.keys(), (key) =>
    isObjectWithFields && isIntegerKey(key as string) && !earlier.has(key) ? 'integers' : 'keys',
  );
  const touched: Entry[] = [];
  const removed: unknown[] = [];
  for (const key of earlier.keys()) {
    if (isObject(key)) return undefined;
    if (touched.length < keys.length && Object.is(key, keys[touched.length])) touched.push([key, entries.get(key)]);
    else removed.push(key);
  }
  return {
    touched,
    removed,
    added: [...integers, ...keys.slice(touched.length)].map((key) => [key, entries.get(key)]),
  };
}

/** ECMAScript calls it an array index. */
function isIntegerKey(name: string): boolean {
  return String(Number(name) >>> 0) === name && Number(name) < 2 ** 32 - 1;
}
