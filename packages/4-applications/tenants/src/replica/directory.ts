import { invariant } from '@flotilla/errors';
import type { KvStateMachine, KvStore } from '@flotilla/kv';
import { deleteWork, writerOfWork } from '@flotilla/machine/internal';
import {
  databaseOf,
  encodeRecord,
  keyAfterTenant,
  recordIn,
  recordsPrefixOf,
  storedKeyOfTenant,
  tenantOfStoredKey,
  type TenantRecord,
  vshardOfTenant,
} from '../format/tenant-record.js';

/** Sums over the records of one database in a group. */
export interface DatabaseTotals {
  readonly pages: number;
  /** The number of tenants, by their number of migrations. */
  readonly byMigrations: ReadonlyMap<number, number>;
}

/** By database, for those that have tenants. A checkpoint has them, so that a start need not read each record. */
export type Totals = ReadonlyMap<string, DatabaseTotals>;

export const NO_TENANTS: Totals = new Map();

interface Counts {
  pages: number;
  readonly byMigrations: Map<number, number>;
  /** The number of tenants, by their schema. Undefined until it is needed, since a checkpoint does not have it. */
  bySchema?: Map<number, number>;
}

type Listed = readonly [key: string, record: TenantRecord];

/** The records of a group's tenants. They lie in its store among other keys, and so outside the heap. */
export class Directory {
  readonly #keys: KvStateMachine;
  readonly #counts: Map<string, Counts>;
  /** A call looks its tenant up several times in a row. */
  #last: { readonly key: string; readonly revision: number; readonly record: TenantRecord | undefined } | undefined;

  constructor(keys: KvStateMachine, totals: Totals) {
    this.#keys = keys;
    this.#counts = copyOf(totals);
  }

  /** Undefined also for a tenant that has left. */
  get(key: string): TenantRecord | undefined {
    const { revision } = this.#keys.store;
    if (this.#last?.key !== key || this.#last.revision !== revision)
      this.#last = { key, revision, record: recordIn(this.#latest(key)?.value) };
    return this.#last.record;
  }

  /** The store keeps the keys that have left for a while. */
  #latest(key: string): ReturnType<KvStore['latest']> {
    return this.hasLeft(key) ? undefined : this.#keys.store.latest(storedKeyOfTenant(key));
  }

  /** Whether a split has given the vShard of a tenant to another group. */
  hasLeft(key: string): boolean {
    const { splits } = this.#keys.store;
    return !splits.isEmpty && splits.hasLeft(vshardOfTenant(key));
  }

  /** A tenant that has left would seem to be missing. @throws {FlotillaError} WrongOwner */
  checkOwns(key: string): void {
    const { splits } = this.#keys.store;
    const refusal = splits.isEmpty ? undefined : splits.refusal(vshardOfTenant(key));
    if (refusal !== undefined) throw refusal;
  }

  /** Call it after the fork of the store. */
  forked(): void {
    const { databases } = this;
    this.#last = undefined;
    this.#counts.clear();
    for (const database of databases) this.include(database);
  }

  /** Whether the key of a missing tenant has the instance of a typed machine. */
  hasInstanceAt(key: string): boolean {
    return this.get(key) === undefined && this.revisionOf(key) !== 0;
  }

  get store(): KvStore {
    return this.#keys.store;
  }

  /** See `writerOfWork`. The next `set` commits its writes too. */
  writerOfWork(key: string, work: Uint8Array): (() => void) | undefined {
    return writerOfWork(this.store, storedKeyOfTenant(key), work);
  }

  /** That of the store. */
  get revision(): number {
    return this.#keys.store.revision;
  }

  /** The revision of a tenant's last change; 0 if it is missing. */
  revisionOf(key: string): number {
    return this.#latest(key)?.mod ?? 0;
  }

  /** The names of those that have tenants in this group. */
  get databases(): string[] {
    return [...this.#counts.keys()].sort();
  }

  get isEmpty(): boolean {
    return this.#counts.size === 0;
  }

  /** Of all databases. */
  get pages(): number {
    return [...this.#counts.values()].reduce((sum, { pages }) => sum + pages, 0);
  }

  pagesOf(database: string): number {
    return this.#counts.get(database)?.pages ?? 0;
  }

  /** A copy. */
  totals(): Totals {
    return copyOf(this.#counts);
  }

  /** @param record Undefined removes the tenant */
  set(key: string, record: TenantRecord | undefined): void {
    const { store } = this.#keys;
    const [database, stored, before] = [databaseOf(key), storedKeyOfTenant(key), this.get(key)];
    this.include(database);
    if (record === undefined) {
      store.delete(stored);
      deleteWork(store, stored);
    } else {
      store.put(stored, encodeRecord(record), 0);
      this.#count(database, record, 1);
    }
    if (before !== undefined) this.#count(database, before, -1);
    this.#last = { key, revision: store.commit(), record };
  }

  /**
   * Counts the records of a database that has no totals: after a snapshot, or before its first tenant, since an import
   * may have brought records without their files.
   */
  include(database: string): void {
    if (!this.#counts.has(database)) for (const [, record] of this.allOf(database)) this.#count(database, record, 1);
  }

  #count(database: string, { pages, migrations, schema }: TenantRecord, sign: 1 | -1): void {
    const counts: Counts = this.#counts.get(database) ?? { pages: 0, byMigrations: new Map() };
    const { byMigrations, bySchema } = counts;
    bySchema?.set(schema, (bySchema.get(schema) ?? 0) + sign);
    counts.pages += sign * pages;
    const count = (byMigrations.get(migrations) ?? 0) + sign;
    invariant(count >= 0 && counts.pages >= 0, 'the totals of a group count each of its records');
    if (count === 0) byMigrations.delete(migrations);
    else byMigrations.set(migrations, count);
    if (byMigrations.size === 0) this.#counts.delete(database);
    else this.#counts.set(database, counts);
  }

  /** The size of the tenants that have changed after a revision of the store. */
  pagesChangedAfter(revision: number): number {
    if (revision === 0) return this.pages;
    let sum = 0;
    for (const [key, { pages }] of this.all()) if (this.revisionOf(key) > revision) sum += pages;
    return sum;
  }

  /** How many tenants of a database have fewer migrations than this. */
  countBelow(database: string, migrations: number): number {
    const { byMigrations = [] } = this.#counts.get(database) ?? {};
    return [...byMigrations].reduce((sum, [has, count]) => sum + (has < migrations ? count : 0), 0);
  }

  /** How many have such a schema. The first call reads all records. */
  countWhere(database: string, isCounted: (schema: number) => boolean): number {
    const counts = this.#counts.get(database);
    if (counts === undefined) return 0;
    if (counts.bySchema === undefined) {
      const bySchema = (counts.bySchema = new Map<number, number>());
      for (const [, { schema }] of this.allOf(database)) bySchema.set(schema, (bySchema.get(schema) ?? 0) + 1);
    }
    return [...counts.bySchema].reduce((sum, [schema, count]) => sum + (isCounted(schema) ? count : 0), 0);
  }

  /** The tenants of all databases. It may be used across turns, and then sees later changes. */
  *all(): Generator<Listed, void, undefined> {
    for (const database of this.databases) yield* this.allOf(database);
  }

  /** The same for one database, in the order of the store. */
  *allOf(database: string): Generator<Listed, void, undefined> {
    const prefix = recordsPrefixOf(database);
    for (
      let next = this.#firstFrom(prefix);
      next?.[0].startsWith(prefix);
      next = this.#firstFrom(keyAfterTenant(next[0]))
    ) {
      const [key, record] = [tenantOfStoredKey(next[0]), recordIn(next[1])];
      if (key !== undefined && record !== undefined) yield [key, record];
    }
  }

  #firstFrom(low: string): readonly [stored: string, value: Uint8Array] | undefined {
    for (const [stored, { newest }] of this.#keys.store.ascending(low, 'live'))
      if (!newest.deleted) return [stored, newest.value];
    return undefined;
  }
}

function copyOf(totals: Totals): Map<string, Counts> {
  return new Map(
    [...totals].map(([name, { pages, byMigrations }]) => [name, { pages, byMigrations: new Map(byMigrations) }]),
  );
}
