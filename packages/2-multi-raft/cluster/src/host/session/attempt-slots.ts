/** More attempts wait. A connection takes 4,096 requests, and those of the control plane must find room. */
const SHARED_MAX = 1_024;
/** A group may have so many attempts even when slow groups have all shared slots, up to as many slots again. */
const OWN_MAX = 64;

interface GroupAttempts {
  running: number;
  readonly waiting: (() => void)[];
}

/** Limits the attempts of a node's calls. A free slot goes to the group that has the fewest. */
export class AttemptSlots {
  readonly #groups = new Map<number, GroupAttempts>();
  readonly #waiting = new Set<GroupAttempts>();
  #running = 0;

  async run<T>(id: number, attempt: () => Promise<T>): Promise<T> {
    let group = this.#groups.get(id);
    if (group === undefined) this.#groups.set(id, (group = { running: 0, waiting: [] }));
    const { waiting } = group;
    if (!this.#take(group)) {
      this.#waiting.add(group);
      await new Promise<void>((resolve) => waiting.push(resolve));
    }
    try {
      return await attempt();
    } finally {
      group.running--;
      this.#running--;
      this.#startNext();
    }
  }

  #take(group: GroupAttempts): boolean {
    if (this.#running >= (group.running < OWN_MAX ? 2 * SHARED_MAX : SHARED_MAX)) return false;
    group.running++;
    this.#running++;
    return true;
  }

  #startNext(): void {
    let next: GroupAttempts | undefined;
    for (const group of this.#waiting) if (next === undefined || group.running < next.running) next = group;
    if (next === undefined || !this.#take(next)) return;
    next.waiting.shift()?.();
    if (next.waiting.length === 0) this.#waiting.delete(next);
  }
}
