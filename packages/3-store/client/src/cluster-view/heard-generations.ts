import type { ClusterMap } from '@flotilla/protocol';
import type { Runtime } from '@flotilla/runtime';
import { SESSION_GENERATION_MS } from '@flotilla/wire/internal';

/** A generation that is missing or too old makes the client ask for a map, but not more often than this, in ms. */
const REFRESH_MS = 1_000;

/**
 * The generations of sessions that the maps have named. A wrong one cannot make a write apply twice. The group refuses
 * it, which costs a round, or leaves the outcome of a retry unknown; so one that may close soon is not used.
 */
export class HeardGenerations {
  readonly #runtime: Runtime;
  readonly #refresh: () => void;
  readonly #heard = new Map<number, { readonly generation: number; readonly atMs: number }>();
  #learnedAt = -Infinity;

  constructor(runtime: Runtime, refresh: () => void) {
    this.#runtime = runtime;
    this.#refresh = refresh;
  }

  learn({ generations }: ClusterMap): void {
    const atMs = this.#runtime.now();
    // A map without generations means that its server will not name any the next time either.
    this.#learnedAt = generations === undefined ? Infinity : atMs;
    for (const { group, generation } of generations ?? []) this.#heard.set(group, { generation, atMs });
  }

  /** A generation of the group that should stay open until the deadline; 0 if none is known. */
  until(group: number, deadline: number): number {
    const heard = this.#heard.get(group);
    if (heard !== undefined && deadline - heard.atMs <= SESSION_GENERATION_MS) return heard.generation;
    if (this.#runtime.now() - this.#learnedAt >= REFRESH_MS) this.#refresh();
    return 0;
  }

  /** The group has refused to open a session in this generation. */
  refused(group: number, generation: number): void {
    if (this.#heard.get(group)?.generation === generation) this.#heard.delete(group);
  }

  clear(): void {
    this.#heard.clear();
  }
}
