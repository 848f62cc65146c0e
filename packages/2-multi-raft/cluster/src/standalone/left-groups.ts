import type { LeftGroup } from '../host/catalog/host-catalog.js';

/** Each save writes the whole list, so the oldest groups are forgotten beyond this number. */
const GROUPS_MAX = 10_000;

/**
 * The groups that a MultiRaft node has founded, and that have gone on without it. Its program may still call `addGroup`
 * at every start, and that must not found a second group while the other members are down.
 */
export class LeftGroups {
  readonly #groups: Map<number, LeftGroup>;
  readonly #save: (groups: readonly LeftGroup[]) => Promise<void>;
  #saving: Promise<void> | undefined;

  constructor(groups: readonly LeftGroup[], save: (groups: readonly LeftGroup[]) => Promise<void>) {
    this.#groups = new Map(groups.map((left) => [left.group, left]));
    this.#save = save;
  }

  get(group: number): LeftGroup | undefined {
    return this.#groups.get(group);
  }

  add(left: LeftGroup): Promise<void> {
    this.#groups.delete(left.group);
    this.#groups.set(left.group, left);
    const [oldest = left.group] = this.#groups.keys();
    if (this.#groups.size > GROUPS_MAX) this.#groups.delete(oldest);
    return this.#saveSoon();
  }

  async delete(group: number): Promise<void> {
    if (this.#groups.delete(group)) await this.#saveSoon();
  }

  /** The changes of one turn share a save. */
  #saveSoon(): Promise<void> {
    return (this.#saving ??= Promise.resolve().then(() => {
      this.#saving = undefined;
      return this.#save([...this.#groups.values()]);
    }));
  }
}
