import { equals } from '@flotilla/bytes';
import { limitExceeded, shown } from '@flotilla/errors/internal';
import type { Call } from '@flotilla/protocol/internal';
import type { Runtime } from '@flotilla/runtime';
import { BoundedCache } from '@flotilla/runtime/internal';

/** A query that runs for longer is slow (ms). */
const SLOW_MS = 100;
/** How long it is remembered that a query was slow, or did not end (ms). */
const MEMORY_MS = 300_000;
const UNENDED_MAX = 10_000;
/** With so many stuck calls of a query, it is refused: with the same arguments, for the same tenant, and for all. */
const STUCK_MAX = { ofCall: 1, ofTenant: 2, ofQuery: 4 };

/** A call whose thread was given up. */
interface Stuck {
  readonly key: string;
  readonly call: Call;
  readonly isStillRunning: () => boolean;
}

/** What this member has seen of its queries: which are quick, which have not ended, and which are still stuck. */
export class QueryHistory {
  readonly #runtime: Runtime;
  /** By name: the largest tenant on which it was quick, in pages, and until when it counts as slow. */
  readonly #speeds = new Map<string, { quickPages: number; slowUntil: number }>();
  /** By name and tenant: until when it is remembered. */
  readonly #unended = new BoundedCache<string, number>(UNENDED_MAX);
  #stuck: Stuck[] = [];

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** The tenants of the calls that are stuck. */
  get stuckKeys(): string[] {
    return this.#stillStuck().map(({ key }) => key);
  }

  noteRun(name: string, pages: number, ms: number): void {
    const speed = this.#speeds.get(name) ?? { quickPages: 0, slowUntil: -Infinity };
    if (ms > SLOW_MS) speed.slowUntil = this.#runtime.now() + MEMORY_MS;
    else speed.quickPages = Math.max(speed.quickPages, pages);
    this.#speeds.set(name, speed);
  }

  /** What to expect of a query on a tenant of that size. */
  speedOf(name: string, pages: number): 'quick' | 'slow' | 'unknown' {
    const { quickPages = 0, slowUntil = -Infinity } = this.#speeds.get(name) ?? {};
    return this.#runtime.now() < slowUntil ? 'slow' : pages <= 2 * quickPages ? 'quick' : 'unknown';
  }

  noteUnended(key: string, name: string): void {
    this.#unended.set(`${name}\0${key}`, this.#runtime.now() + MEMORY_MS);
  }

  /** Whether the query has lately been interrupted on that tenant. */
  wasUnended(key: string, name: string): boolean {
    return this.#runtime.now() < (this.#unended.get(`${name}\0${key}`) ?? -Infinity);
  }

  noteStuck(key: string, { name, args }: Call, isStillRunning: () => boolean): void {
    this.#stuck.push({ key, call: { name, args: new Uint8Array(args) }, isStillRunning });
  }

  /** Each stuck call keeps a thread and a core, so repeats must not add more. @throws {FlotillaError} LimitExceeded */
  checkNotStuck(key: string, { name, args }: Call): void {
    if (this.#stuck.length === 0) return;
    const ofQuery = this.#stillStuck().filter(({ call }) => call.name === name);
    const ofTenant = ofQuery.filter((stuck) => stuck.key === key);
    const ofCall = ofTenant.filter(({ call }) => equals(call.args, args));
    const counts = { ofCall: ofCall.length, ofTenant: ofTenant.length, ofQuery: ofQuery.length };
    const reached = (['ofCall', 'ofTenant', 'ofQuery'] as const).find((kind) => counts[kind] >= STUCK_MAX[kind]);
    if (reached === undefined) return;
    const message = `an earlier call of ${shown(name)} is still running, and cannot be interrupted. The query is refused until that ends, or its member restarts`;
    throw limitExceeded('stuck calls of a query', STUCK_MAX[reached], counts[reached] + 1, message);
  }

  #stillStuck(): Stuck[] {
    return (this.#stuck = this.#stuck.filter(({ isStillRunning }) => isStillRunning()));
  }
}
