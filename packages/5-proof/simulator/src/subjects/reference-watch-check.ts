import { equals } from '@flotilla/bytes';
import type { WatchBatch, WatchedEvent } from '@flotilla/client';
import { violated } from '../invariants/invariant.js';
import type { WatchCheck, WatchStart } from '../workload/watcher.js';
import type { AppliedCommands } from './applied-commands.js';
import type { KeyVersion } from './reference-store.js';

/** Checks against the reference stores that watches deliver every change once, in order, and in whole revisions. */
export class ReferenceWatchCheck implements WatchCheck {
  readonly #applied: AppliedCommands;
  readonly #keys: readonly string[];
  readonly #name: string;
  /** All changes up to this revision were delivered. By key, since keys change groups. */
  #delivered = new Map<string, number>();
  #deliveredAtCursor: ReadonlyMap<string, number> = new Map();
  /**
   * The last change of each key when the watch started. It may deliver earlier changes, and must deliver later ones.
   */
  readonly #lastAtStart = new Map<string, number>();
  #isFromFirstRevision = false;

  constructor(applied: AppliedCommands, keys: readonly string[]) {
    this.#applied = applied;
    this.#keys = keys;
    this.#name = `a watch of ${keys.length === 1 ? keys.join() : 'all keys'}`;
  }

  onOpen(start: WatchStart): void {
    this.#delivered = new Map(start === 'cursor' ? this.#deliveredAtCursor : []);
    if (start === 'cursor') return;
    this.#lastAtStart.clear();
    this.#isFromFirstRevision = start === 'first';
  }

  onStarted(): void {
    for (const key of this.#keys) this.#lastAtStart.set(key, this.#lastChange(key));
  }

  onCursor(): void {
    this.#deliveredAtCursor = new Map(this.#delivered);
  }

  missing(): string | undefined {
    for (const key of this.#keys) {
      const delivered = this.#delivered.get(key) ?? 0;
      const last = this.#lastChange(key);
      if (delivered < last) return `${this.#name} delivered ${key} up to revision ${delivered}, but it is at ${last}`;
    }
    return undefined;
  }

  check({ group, revision, events }: WatchBatch): void {
    const store = this.#applied.store(group);
    const what = `${this.#name}, group ${group}, revision ${revision}:`;
    if (revision > store.revision) violated('watch', `${what} no replica has applied more than ${store.revision}`);
    const expected: KeyVersion[] = [];
    for (const key of this.#keys) {
      const versions = store.versionsOf(key);
      // Changes from before a split come from the parent or from the child. If both omit one, `missing` reports it.
      const isLeftToChild = store.departureOf(key) !== undefined && !events.some(({ kv }) => kv.keyText() === key);
      if (versions.length === 0 || isLeftToChild) continue;
      const from = this.#delivered.get(key) ?? this.#startRevision(key, revision, events);
      if (revision < from) violated('watch', `${what} revision ${from} was delivered before`);
      const later = versions.slice(versions.findLastIndex((version) => version.revision <= from) + 1);
      expected.push(...later.filter((version) => version.revision <= revision));
      this.#delivered.set(key, revision);
    }
    expected.sort((a, b) => a.revision - b.revision);
    if (expected.length === events.length && expected.every((version, at) => isSame(version, events[at]))) return;
    const got = events.map(({ type, kv }) => `${type} ${kv.keyText()}@${kv.modRevision}`);
    const wanted = expected.map((each) => `${each.pair === undefined ? 'delete' : 'put'} ${each.key}@${each.revision}`);
    violated('watch', `${what} got [${got.join(' ')}], expected [${wanted.join(' ')}]`);
  }

  /** Infers where a watch without a cursor started. That may not be after the first event it must deliver. */
  #startRevision(key: string, revision: number, events: readonly WatchedEvent[]): number {
    if (this.#isFromFirstRevision) return 0;
    const first = events[0]?.kv.modRevision;
    return Math.min(first === undefined ? revision : first - 1, this.#lastAtStart.get(key) ?? Infinity);
  }

  #lastChange(key: string): number {
    return Math.max(0, ...this.#applied.stores.map((store) => store.versionsOf(key).at(-1)?.revision ?? 0));
  }
}

function isSame({ key, revision, pair }: KeyVersion, event: WatchedEvent | undefined): boolean {
  if (event === undefined || event.kv.modRevision !== revision || event.kv.keyText() !== key) return false;
  if (pair === undefined) return event.type === 'delete';
  return event.type === 'put' && event.kv.version === pair.version && equals(event.kv.value, pair.value);
}
