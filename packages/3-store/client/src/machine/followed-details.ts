import type { Call } from '@flotilla/protocol/internal';
import { DONE, linkedAbort } from '../request/long-calls.js';
import type { CallerParts } from './caller-parts.js';
import { followQuery, type QueryCaller } from './followed-query.js';
import type { Followers } from './followers.js';
import { itemOf } from './instance-details.js';
import type { Found, Proof } from './key-source.js';

export interface FollowingParts {
  readonly parts: CallerParts;
  readonly caller: QueryCaller;
  readonly followers: Followers;
}

interface Owner {
  readonly signal: AbortSignal;
  readonly changed: () => void;
  /** The search no longer finds an instance. */
  readonly lost: () => void;
  readonly failed: (error: unknown) => void;
}

interface Followed {
  readonly end: AbortController;
  item?: object;
  /** The search no longer finds the instance. */
  isLost?: boolean;
}

/** Follows the states or queries of the instances on one page of a search. */
export class FollowedDetails {
  readonly #parts: FollowingParts;
  readonly #call: Call;
  readonly #within: Proof['within'];
  readonly #owner: Owner;
  /** By the key of the head. */
  readonly #all = new Map<string, Followed>();

  /** @param within The entries of the search, which let a token read the instances that it has found */
  constructor(parts: FollowingParts, call: Call, within: Proof['within'], owner: Owner) {
    this.#parts = parts;
    this.#call = call;
    this.#within = within;
    this.#owner = owner;
  }

  /** Follows exactly these instances from now on. Those that stay cost no read. */
  keep(page: readonly Found[]): void {
    const wanted = new Set(page.map(({ headKey }) => headKey));
    for (const [headKey, { end }] of this.#all) if (!wanted.has(headKey) && this.#all.delete(headKey)) end.abort(DONE);
    for (const found of page) {
      const known = this.#all.get(found.headKey);
      if (known !== undefined && known.isLost !== true) continue;
      const followed = { end: linkedAbort(this.#owner.signal) };
      this.#all.set(found.headKey, followed);
      void this.#follow(found, followed);
    }
  }

  /**
   * Those of the instances that are still found; undefined while one has not answered. An item stays the same object
   * until its instance changes.
   */
  itemsOf(page: readonly Found[]): object[] | undefined {
    const all = page.map(({ headKey }) => this.#all.get(headKey) as Followed).filter(({ isLost }) => isLost !== true);
    return all.every(({ item }) => item !== undefined) ? all.map(({ item }) => item as object) : undefined;
  }

  async #follow(found: Found, followed: Followed): Promise<void> {
    const { signal } = followed.end;
    try {
      for await (const item of this.#itemsOf(found, signal)) {
        followed.item = item;
        this.#owner.changed();
      }
      if (signal.aborted) return;
      followed.isLost = true;
      this.#owner.lost();
    } catch (error) {
      if (!signal.aborted) this.#owner.failed(error);
    } finally {
      followed.end.abort(DONE);
    }
  }

  async *#itemsOf(found: Found, signal: AbortSignal): AsyncGenerator<object, void, undefined> {
    const { parts, caller, followers } = this.#parts;
    const [call, within] = [this.#call, this.#within];
    let isFromStore = false;
    for await (const outcome of followQuery(parts, caller, found.headKey, call, { signal }, within)) {
      const item = itemOf(found, call, outcome);
      isFromStore = item === undefined;
      if (item === undefined) break;
      yield item;
    }
    if (isFromStore)
      for await (const state of followers.statesOf(found.headKey, { signal })) yield { key: found.key, state };
  }
}
