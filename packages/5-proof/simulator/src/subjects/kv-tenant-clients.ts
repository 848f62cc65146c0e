import type { FlotillaClient, Keyspace } from '@flotilla/client';
import { isFlotillaError } from '@flotilla/errors';
import { delay } from '@flotilla/runtime';
import type { Prng } from '@flotilla/runtime/virtual';
import { violated } from '../invariants/invariant.js';
import type { SimulatedCluster } from '../world/simulated-cluster.js';

/** Each gets a group of its own, which slows the run down. */
const TENANTS = 4;
/** The longest pauses between a tenant's writes, between its locks, and between two moves, in virtual ms. */
const WRITE_PAUSE_MS = 1_000;
const LOCK_PAUSE_MS = 6_000;
const MOVE_PAUSE_MS = 6_000;
const LOCK_TTL_MS = 4_000;
const COUNTER = 'counter';

/** Tenants that write, lock and watch in their keyspaces, while an operator gives each a group of its own. */
export class KvTenantClients {
  readonly counts: Record<'moves' | 'writes' | 'locks' | 'events', number> = {
    moves: 0,
    writes: 0,
    locks: 0,
    events: 0,
  };
  readonly #cluster: SimulatedCluster;
  readonly #prng: Prng;
  readonly #signal: AbortSignal;

  constructor(cluster: SimulatedCluster, prng: Prng, signal: AbortSignal) {
    this.#cluster = cluster;
    this.#prng = prng;
    this.#signal = signal;
  }

  /** Runs until the signal aborts. Rejects with the first violation. */
  async run(one: FlotillaClient, other: FlotillaClient): Promise<void> {
    const names = Array.from({ length: TENANTS }, (_, at) => `tenant-${at}`);
    while (!this.#signal.aborted && this.#cluster.readyNode() === undefined) await this.#pause(WRITE_PAUSE_MS);
    const tenants = names.flatMap((name) => {
      const [mine, yours] = [one.keyspace(name), other.keyspace(name)];
      return [this.#count(name, mine), this.#watch(name, yours), this.#lock(name, [mine, yours])];
    });
    await Promise.all([this.#move(other, names), ...tenants]);
  }

  #move(operator: FlotillaClient, names: readonly string[]): Promise<void> {
    return this.#repeat(MOVE_PAUSE_MS, async () => {
      const name = names[this.counts.moves];
      // The tenant may not have written yet.
      if (name === undefined || (await operator.keyspace(name).get(COUNTER)) === undefined) return;
      await operator.keyspaces.isolate(name, { signal: this.#signal }).then(
        () => this.counts.moves++,
        // A split is refused while a voter lacks the memory for it.
        (error: unknown) => (isFlotillaError(error) ? undefined : Promise.reject(error)),
      );
    });
  }

  /** Each addition that was answered counts once, and each whose outcome is unknown at most once. */
  #count(name: string, tenant: Keyspace): Promise<void> {
    let [last, unknown] = [0, 0];
    return this.#repeat(WRITE_PAUSE_MS, async () => {
      const value = await tenant.add(COUNTER, 1).catch((error: unknown) => {
        if (isFlotillaError(error) && error.outcome === 'unknown') unknown++;
        throw error;
      });
      unknown -= value - last - 1;
      if (value <= last || unknown < 0)
        violated('tenant-writes', `one addition took the counter of ${name} from ${last} to ${value}`);
      last = value;
      this.counts.writes++;
    });
  }

  /** Each value of the counter is one event. After a compaction, the watch starts anew. */
  #watch(name: string, tenant: Keyspace): Promise<void> {
    return this.#repeat(WRITE_PAUSE_MS, async () => {
      const { kvs, cursor, revisions } = await tenant.range(COUNTER);
      if (cursor === undefined || revisions.length === 0) return;
      let last = Number(kvs[0]?.text() ?? 0);
      for await (const { kv } of tenant.watch(COUNTER, { cursor, signal: this.#signal }).events()) {
        if (Number(kv.text()) !== ++last)
          violated('tenant-watch', `the watch of ${name} got ${kv.text()} in place of ${last}`);
        this.counts.events++;
      }
    });
  }

  /** Two clients take turns. Fencing tokens rise, also from one group to the next. */
  #lock(name: string, contenders: readonly Keyspace[]): Promise<void> {
    let lastToken = 0;
    return this.#repeat(LOCK_PAUSE_MS, async () => {
      const tenant = this.#prng.pick(contenders);
      const lock = await tenant.lock('job', { ttlMs: LOCK_TTL_MS, signal: this.#signal });
      try {
        if (lock.token <= lastToken) violated('tenant-lock', `token ${lock.token} of ${name} follows ${lastToken}`);
        lastToken = lock.token;
        await this.#pause(LOCK_PAUSE_MS);
        await tenant.put('guarded', 'value', { lock });
        this.counts.locks++;
      } finally {
        await lock.release();
      }
    });
  }

  /** Under faults any request may fail, which ends its step. */
  async #repeat(pauseMsMax: number, step: () => Promise<void>): Promise<void> {
    while (!this.#signal.aborted) {
      await step().catch((error: unknown) => {
        if (!isFlotillaError(error) || ['InvalidArgument', 'KeyspaceDropped', 'WrongOwner'].includes(error.code))
          throw error;
      });
      await this.#pause(pauseMsMax);
    }
  }

  #pause(maxMs: number): Promise<void> {
    return delay(this.#cluster.director, this.#prng.integer(0, maxMs), this.#signal).catch(() => undefined);
  }
}
