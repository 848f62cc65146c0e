import type { FlotillaClient, Watch, WatchBatch, WatchedEvent } from '@flotilla/client';
import { equals } from '@flotilla/bytes';
import { isFlotillaError } from '@flotilla/errors';
import { delay } from '@flotilla/runtime';
import type { Prng, VirtualRuntime } from '@flotilla/runtime/virtual';
import { violated } from '../invariants/invariant.js';
import { KEY_PREFIX, type KvRun } from './kv-run.js';
import type { KeyVersion } from './reference-store.js';

/** All keys that clients contend for, of all groups; or one of them, from its first revision. */
export type WatchedKeys = { readonly kind: 'all' } | { readonly kind: 'one'; readonly key: string };

/** Time allowed for a watch to catch up at rest, in virtual ms. */
const COMPLETE_MS = 60_000;

/**
 * Runs a chain of watches, each resuming the last. Checks that they deliver every applied change once, in order, and in
 * whole revisions.
 */
export class KvWatcher {
  readonly #run: KvRun;
  readonly #client: FlotillaClient;
  readonly #runtime: VirtualRuntime;
  readonly #prng: Prng;
  readonly #keys: WatchedKeys;
  /** By key, since keys change groups: all changes up to this revision were given. */
  #given = new Map<string, number>();
  /** The same when the cursor was taken. */
  #givenAtCursor: ReadonlyMap<string, number> = new Map();
  /** By key: its last change when a watch from now on had begun. All later ones must be given. */
  readonly #begunBy = new Map<string, number>();
  #watch: Watch | undefined;
  #cursor: string | undefined;
  /** Where a watch begins that has no cursor: with the first revision of all, or with the present one. */
  #beginning: 'first' | 'now';
  #isFinished = false;

  constructor(run: KvRun, options: { client: FlotillaClient; runtime: VirtualRuntime; prng: Prng; keys: WatchedKeys }) {
    this.#run = run;
    this.#client = options.client;
    this.#runtime = options.runtime;
    this.#prng = options.prng;
    this.#keys = options.keys;
    this.#beginning = options.keys.kind === 'one' ? 'first' : 'now';
  }

  /** Watches until it is finished. */
  async run(): Promise<void> {
    while (!this.#isFinished) {
      try {
        await this.#follow();
      } catch (error) {
        if (!isFlotillaError(error)) return this.#run.found(error);
        if (error.code === 'Compacted') this.#forget();
      }
      await delay(this.#runtime, this.#prng.integer(1, 200));
    }
  }

  /** Waits until all events are delivered, then stops. Call it at rest. @throws {InvariantViolation} on timeout */
  async finish(): Promise<void> {
    const end = this.#runtime.now() + COMPLETE_MS;
    for (let missing = this.#missing(); missing !== undefined; missing = this.#missing()) {
      this.#run.endIfBroken();
      if (this.#runtime.now() > end) violated('watch-complete', missing);
      this.#watch?.requestProgress();
      await delay(this.#runtime, 500);
    }
    this.#isFinished = true;
    this.#watch?.close();
  }

  #missing(): string | undefined {
    for (const key of this.#watched()) {
      const given = this.#given.get(key) ?? 0;
      const last = this.#lastChange(key);
      if (given < last) return `a watch of ${this.#name()} gave ${key} up to revision ${given}, and it is at ${last}`;
    }
    return undefined;
  }

  #lastChange(key: string): number {
    return Math.max(0, ...this.#run.applied.stores.map((store) => store.versionsOf(key).at(-1)?.revision ?? 0));
  }

  async #follow(): Promise<void> {
    const watch = this.#open();
    this.#watch = watch;
    const patience = this.#run.isOver ? undefined : this.#prng.pick([undefined, 500, 5_000, 30_000]);
    const timer =
      patience === undefined ? undefined : this.#runtime.setTimer(this.#prng.integer(1, patience), () => watch.close());
    void this.#begin(watch);
    try {
      for await (const batch of watch) {
        this.#take(batch);
        this.#keepCursor(watch);
      }
    } finally {
      timer?.cancel();
    }
  }

  #open(): Watch {
    const selector = this.#keys.kind === 'all' ? { prefix: KEY_PREFIX } : this.#keys.key;
    const options = { prevKv: this.#prng.chance(0.3), progress: this.#prng.chance(0.5) };
    this.#given = new Map(this.#cursor === undefined ? [] : this.#givenAtCursor);
    if (this.#cursor !== undefined) return this.#client.watch(selector, { ...options, cursor: this.#cursor });
    this.#begunBy.clear();
    return this.#client.watch(selector, this.#beginning === 'first' ? { ...options, startRevision: 1 } : options);
  }

  /** A watch without a start revision must deliver all later changes, and may deliver earlier ones. */
  async #begin(watch: Watch): Promise<void> {
    try {
      await watch.started;
    } catch (error) {
      // The iterator throws the same error.
      if (!isFlotillaError(error)) this.#run.found(error);
      return;
    }
    if (this.#cursor !== undefined || this.#watch !== watch) return;
    for (const key of this.#watched()) if (!this.#begunBy.has(key)) this.#begunBy.set(key, this.#lastChange(key));
    this.#keepCursor(watch);
  }

  /** A watch has no cursor before it has begun in every group. */
  #keepCursor(watch: Watch): void {
    if (watch.cursor === undefined) return;
    this.#cursor = watch.cursor;
    this.#givenAtCursor = new Map(this.#given);
  }

  /** Handles the compaction of undelivered events. */
  #forget(): void {
    this.#cursor = undefined;
    this.#beginning = 'now';
  }

  #take({ group, revision, events }: WatchBatch): void {
    const { applied } = this.#run;
    const store = applied.store(group);
    const what = `a watch of ${this.#name()}, group ${group}, revision ${revision}:`;
    if (revision > store.revision) violated('watch', `${what} nobody applied more than ${store.revision}`);
    const wanted: KeyVersion[] = [];
    for (const key of this.#watched()) {
      const versions = store.versionsOf(key);
      // Changes from before a split come from the parent or from the child. What neither gives is missed later.
      const isLeftToChild = store.departureOf(key) !== undefined && !events.some(({ kv }) => kv.keyText() === key);
      if (versions.length === 0 || isLeftToChild) continue;
      const from = this.#given.get(key) ?? this.#begins(key, revision, events);
      if (revision < from) violated('watch', `${what} revision ${from} was given before`);
      const later = versions.slice(versions.findLastIndex((version) => version.revision <= from) + 1);
      wanted.push(...later.filter((version) => version.revision <= revision));
      this.#given.set(key, revision);
    }
    wanted.sort((a, b) => a.revision - b.revision);
    if (wanted.length === events.length && wanted.every((event, place) => isSame(event, events[place]))) return;
    const given = events.map(({ type, kv }) => `${type} ${kv.keyText()}@${kv.modRevision}`).join(' ');
    const due = wanted.map((event) => `${event.pair === undefined ? 'delete' : 'put'} ${event.key}@${event.revision}`);
    violated('watch', `${what} gave [${given}] where there is [${due.join(' ')}]`);
  }

  /** Infers where a watch without a cursor started. That may not be after the first event it must deliver. */
  #begins(key: string, revision: number, events: readonly WatchedEvent[]): number {
    if (this.#beginning === 'first') return 0;
    const first = events[0]?.kv.modRevision;
    const before = first === undefined ? revision : first - 1;
    const latest = this.#begunBy.get(key);
    return latest === undefined ? before : Math.min(before, latest);
  }

  #watched(): readonly string[] {
    return this.#keys.kind === 'all' ? this.#run.keys : [this.#keys.key];
  }

  #name(): string {
    return this.#keys.kind === 'all' ? `${KEY_PREFIX}*` : this.#keys.key;
  }
}

function isSame({ key, revision, pair }: KeyVersion, event: WatchedEvent | undefined): boolean {
  if (event === undefined || event.kv.modRevision !== revision || event.kv.keyText() !== key) return false;
  if (pair === undefined) return event.type === 'delete';
  return event.type === 'put' && event.kv.version === pair.version && equals(event.kv.value, pair.value);
}
