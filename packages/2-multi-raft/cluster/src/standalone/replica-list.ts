import type { HeldGroup } from '../host/catalog/host-catalog.js';

/** A change of one group that waits for its save. */
interface Change {
  readonly group: number;
  /** Computes the group's new record from the current one. It returns the same record if nothing changes. */
  readonly next: (held: HeldGroup | undefined) => HeldGroup | undefined;
  /** Runs before the save. */
  readonly prepare: (() => Promise<void>) | undefined;
  /** Runs once the change is durable. */
  readonly saved: () => void | Promise<void>;
  readonly resolve: (done?: Promise<void>) => void;
}

/**
 * The groups that a node holds, as its catalog lists them. A group is in the catalog before its first record is in the
 * log, and out of it before its log is dropped, so that a restart finishes what a crash interrupted.
 *
 * Each save writes the whole list, so changes that wait share one.
 */
export class ReplicaList {
  #held: Map<number, HeldGroup>;
  readonly #save: (held: readonly HeldGroup[]) => Promise<void>;
  readonly #waiting: Change[] = [];
  #isSaving = false;

  constructor(held: readonly HeldGroup[], save: (held: readonly HeldGroup[]) => Promise<void>) {
    this.#held = new Map(held.map((each) => [each.group, each]));
    this.#save = save;
  }

  /** Groups held, ascending. */
  get all(): readonly HeldGroup[] {
    return ascending(this.#held);
  }

  get(group: number): HeldGroup | undefined {
    return this.#held.get(group);
  }

  /** The groups that were marked as `established`. */
  get withLog(): readonly number[] {
    return this.all.filter(({ established }) => established).map(({ group }) => group);
  }

  /** Adds a group unless it is held; `open` then starts it. */
  add(group: number, founders: readonly number[] | undefined, open: () => void): Promise<void> {
    return this.#change(group, (held) => held ?? { group, incarnation: 0, founders, established: false }, open);
  }

  /** Removes a group if it is held; `drop` then deletes its data. */
  remove(group: number, drop: () => Promise<void>, prepare?: Change['prepare']): Promise<void> {
    return this.#change(group, () => undefined, drop, prepare);
  }

  /** Marks a group whose log holds a record. If the log is ever found empty, it was lost. */
  established(group: number): Promise<void> {
    if (this.#held.get(group)?.established !== false) return Promise.resolve();
    return this.#change(group, (held) => (held?.established === false ? { ...held, established: true } : held));
  }

  #change(
    group: number,
    next: Change['next'],
    saved: Change['saved'] = () => undefined,
    prepare?: Change['prepare'],
  ): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.push({ group, next, prepare, saved, resolve });
      if (!this.#isSaving) void this.#saveAll();
    });
  }

  async #saveAll(): Promise<void> {
    this.#isSaving = true;
    // The changes of this turn join the first one.
    await undefined;
    while (this.#waiting.length > 0) await this.#saveTogether();
    this.#isSaving = false;
  }

  /** Saves at most one change of each group: the next one must see the result. Errors go to the callers. */
  async #saveTogether(): Promise<void> {
    const next = new Map(this.#held);
    const changes = new Map<number, Change>();
    for (const change of this.#waiting.splice(0)) {
      const { group } = change;
      const record = change.next(next.get(group));
      if (changes.has(group)) this.#waiting.push(change);
      else if (record === next.get(group)) change.resolve();
      else {
        changes.set(group, change);
        if (record === undefined) next.delete(group);
        else next.set(group, record);
      }
    }
    if (changes.size === 0) return;
    const durable = this.#replace(next, changes.values());
    await Promise.allSettled(
      [...changes.values()].map(({ saved, resolve }) => {
        const done = durable.then(saved);
        resolve(done);
        return done;
      }),
    );
  }

  async #replace(held: Map<number, HeldGroup>, changes: Iterable<Change>): Promise<void> {
    for (const { prepare } of changes) if (prepare !== undefined) await prepare();
    await this.#save(ascending(held));
    this.#held = held;
  }
}

function ascending(held: ReadonlyMap<number, HeldGroup>): readonly HeldGroup[] {
  return [...held.values()].sort((a, b) => a.group - b.group);
}
