import type { Call } from '@flotilla/protocol/internal';
import { BoundedCache } from '@flotilla/runtime/internal';
import { SMALL_PAGES_MAX } from '../format/page-sums.js';
import { exactNameOf, kindOf } from './call-kinds.js';

/** A query that runs for longer is slow (ms). */
const SLOW_MS = 100;
/** Each of its memories holds names of so many characters together. */
const CHARACTERS_MAX = 1_000_000;

/** How a query has run. One that is `unended` was interrupted, or has met the limit on recursion. */
export type Speed = 'quick' | 'slow' | 'unended';

/** How the queries of this member have last run. The last run counts, so one slow call marks no others for long. */
export class QueryHistory {
  /** By kind: the size in pages of the largest tenant on which it was quick since it was last slow. */
  readonly #quickPages = new BoundedCache<string, number>(CHARACTERS_MAX, (name) => name.length);
  /** By tenant, and by kind or exact name. Quick ones have no entry. */
  readonly #notQuick = new BoundedCache<string, Speed>(CHARACTERS_MAX, (name) => name.length);
  /** The names of the functions that have an entry there, or had one. The others need no closer look. */
  readonly #watched = new Set<string>();

  /** @param ms Infinity if it has not ended */
  note(key: string, call: Call, pages: number, ms: number): void {
    const speed = ms === Infinity ? 'unended' : ms > SLOW_MS ? 'slow' : 'quick';
    if (speed !== 'quick') this.#watched.add(call.name);
    else if (pages <= SMALL_PAGES_MAX && !this.#watched.has(call.name)) return;
    const kind = kindOf(call);
    this.#quickPages.set(kind, speed === 'quick' ? Math.max(pages, this.#quickPages.get(kind) ?? 0) : 0);
    for (const name of [kind, exactNameOf(call)]) {
      if (speed === 'quick') this.#notQuick.delete(`${key}\0${name}`);
      else this.#notQuick.set(`${key}\0${name}`, speed);
    }
  }

  /** Whether the same call, or else the last of its kind, has not ended on this tenant. */
  wasUnended(key: string, call: Call): boolean {
    return this.#lastOn(key, call) === 'unended';
  }

  /** What to expect of a query on a tenant of that size; undefined if that is unknown. */
  speedOf(key: string, call: Call, pages: number): Speed | undefined {
    return this.#lastOn(key, call) ?? (pages <= 2 * (this.#quickPages.get(kindOf(call)) ?? 0) ? 'quick' : undefined);
  }

  #lastOn(key: string, call: Call): Speed | undefined {
    if (!this.#watched.has(call.name)) return undefined;
    return this.#notQuick.get(`${key}\0${exactNameOf(call)}`) ?? this.#notQuick.get(`${key}\0${kindOf(call)}`);
  }
}
