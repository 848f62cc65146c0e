import { invariant } from '@flotilla/errors';
import type { KvStateMachine } from '@flotilla/kv';
import {
  decodeRecord,
  encodeRecord,
  RECORDS_PREFIX,
  storedKeyOfTenant,
  tenantOfStoredKey,
  type TenantRecord,
} from '../format/tenant-record.js';

/** Sums over the records of a group. A checkpoint has them, so that a start need not read each record. */
export interface Totals {
  readonly pages: number;
  /** The number of tenants, by their number of migrations. */
  readonly byMigrations: ReadonlyMap<number, number>;
}

export const NO_TENANTS: Totals = { pages: 0, byMigrations: new Map() };

/** The records of a group's tenants. They lie in its store, and so outside the heap. */
export class Directory implements Totals {
  pages: number;
  readonly byMigrations: Map<number, number>;
  readonly #keys: KvStateMachine;
  /** The number of tenants, by their schema. Undefined until it is needed, since a checkpoint does not have it. */
  #bySchema: Map<number, number> | undefined;
  /** A call looks its tenant up several times in a row. Only `set` changes a record. */
  #last: { readonly key: string; readonly record: TenantRecord | undefined } | undefined;

  constructor(keys: KvStateMachine, { pages, byMigrations }: Totals) {
    this.#keys = keys;
    this.pages = pages;
    this.byMigrations = new Map(byMigrations);
  }

  get(key: string): TenantRecord | undefined {
    if (this.#last?.key !== key) {
      const stored = this.#keys.store.latest(storedKeyOfTenant(key));
      this.#last = { key, record: stored && decodeRecord(stored.value) };
    }
    return this.#last.record;
  }

  /** That of the store. */
  get revision(): number {
    return this.#keys.store.revision;
  }

  /** The revision of a tenant's last change; 0 if it is missing. */
  revisionOf(key: string): number {
    return this.#keys.store.latest(storedKeyOfTenant(key))?.mod ?? 0;
  }

  /** @param record Undefined removes the tenant */
  set(key: string, record: TenantRecord | undefined): void {
    const { store } = this.#keys;
    const stored = storedKeyOfTenant(key);
    const before = this.get(key);
    this.#last = { key, record };
    if (before !== undefined) this.count(before, -1);
    if (record === undefined) store.delete(stored);
    else {
      store.put(stored, encodeRecord(record), 0);
      this.count(record, 1);
    }
    store.commit();
  }

  /** Adds a record to the totals, or takes it out. */
  count({ pages, migrations, schema }: TenantRecord, sign: 1 | -1): void {
    this.#bySchema?.set(schema, (this.#bySchema.get(schema) ?? 0) + sign);
    this.pages += sign * pages;
    const count = (this.byMigrations.get(migrations) ?? 0) + sign;
    invariant(count >= 0 && this.pages >= 0, 'the totals of a group count each of its records');
    if (count === 0) this.byMigrations.delete(migrations);
    else this.byMigrations.set(migrations, count);
  }

  /** The size of the tenants that have changed after a revision of the store. */
  pagesChangedAfter(revision: number): number {
    if (revision === 0) return this.pages;
    let sum = 0;
    for (const [key, { pages }] of this.all()) if (this.revisionOf(key) > revision) sum += pages;
    return sum;
  }

  /** How many tenants have fewer migrations than this. */
  countBelow(migrations: number): number {
    return [...this.byMigrations].reduce((sum, [has, count]) => sum + (has < migrations ? count : 0), 0);
  }

  /** How many tenants have such a schema. The first call reads all records. */
  countWhere(isCounted: (schema: number) => boolean): number {
    if (this.#bySchema === undefined) {
      this.#bySchema = new Map();
      for (const [, { schema }] of this.all()) this.#bySchema.set(schema, (this.#bySchema.get(schema) ?? 0) + 1);
    }
    return [...this.#bySchema].reduce((sum, [schema, count]) => sum + (isCounted(schema) ? count : 0), 0);
  }

  /** All tenants, in the order of the store. It may be used across turns, and then sees later changes. */
  *all(): Generator<readonly [key: string, record: TenantRecord], void, undefined> {
    for (let next = this.#firstFrom(RECORDS_PREFIX); next !== undefined; next = this.#firstFrom(`${next[0]}\0`))
      yield [tenantOfStoredKey(next[0]), next[1]];
  }

  #firstFrom(low: string): readonly [stored: string, record: TenantRecord] | undefined {
    for (const [stored, { newest }] of this.#keys.store.ascending(low, 'live')) {
      if (!stored.startsWith(RECORDS_PREFIX)) break;
      if (!newest.deleted) return [stored, decodeRecord(newest.value)];
    }
    return undefined;
  }
}
