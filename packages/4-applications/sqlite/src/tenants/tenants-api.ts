import type { CommandOptions, Instances, Tenants } from '@flotilla/client';
import type { EffectContext, Effects, Machine, Member, PlainData, TenantCopies } from '@flotilla/machine/internal';
import type { ServeOptions } from '@flotilla/node';
import type { InstanceKey } from '@flotilla/machine';
import type { Database, SqlCalls, SqlFunctions, SqliteDefinition } from '../sqlite-api.js';

export type { CopyFromOptions, CopyToOptions, PendingMigration, RestoreReport } from '@flotilla/machine';

/**
 * `this` in an effect of a database. Within `defineDatabase` it is inferred. An effect in a module of its own declares
 * it: `async notify(this: DatabaseEffectContext<typeof commands>, id: number)`.
 */
export interface DatabaseEffectContext<
  Commands extends object,
  Queries extends object = Record<never, never>,
> extends EffectContext {
  /** The commands and queries of the tenant that has ordered the effect. */
  readonly instance: SqlCalls<Commands> & SqlCalls<Queries>;
}

/** The argument of `defineDatabase`. */
export interface DatabaseDefinition<
  Commands extends SqlFunctions,
  Queries extends SqlFunctions,
> extends SqliteDefinition<Commands, Queries> {
  /**
   * Asynchronous functions that commands order with `db.effect`. They run on the event loop, and may call their tenant
   * as `this.instance`.
   */
  readonly effects?: (Effects & ThisType<DatabaseEffectContext<Commands, Queries>>) | undefined;
  /**
   * The module that exports `commands` and `queries`, as a URL or a path. With it, they run in threads, and a slow one
   * delays only its own tenant. Without it, they run on the event loop.
   */
  readonly module?: URL | string;
  /**
   * A name for this release of your code, such as a commit hash, of up to 128 characters. The status shows it. Members
   * with different names have different releases, also where Flotilla sees no change in your code.
   */
  readonly release?: string | undefined;
  /**
   * The arguments whose keys are data, such as `{ submit: [0] }` for the answers of a form. During a deploy, older code
   * then runs such a call, although no earlier call has had those keys.
   */
  readonly plainData?: PlainData | undefined;
  /** No command may make a tenant larger than this, unless it only deletes (default 4 GiB). */
  readonly tenantBytesMax?: number;
}

type Unchecked<Names extends PropertyKey> = Record<Names, (...args: unknown[]) => never>;

/**
 * Gives the commands that are written in place a `db` that checks names. Their arguments are not known yet, since the
 * types of those commands are still being inferred.
 */
export interface WithCheckedNames<Names extends PropertyKey, EffectNames extends PropertyKey> {
  readonly commands: Record<
    Names,
    (db: Database<{ commands: Unchecked<Names>; effects: Unchecked<EffectNames> }>, ...args: never[]) => unknown
  >;
  readonly queries?: SqlFunctions;
  readonly effects?: Record<EffectNames, unknown> | undefined;
}

/** What `defineDatabase` returns. */
export interface DefinedDatabase<Commands, Queries> extends Machine<object, Commands, Queries> {
  readonly migrations: SqliteDefinition['migrations'];
}

/** Options for `replicateSqlite`: those of `serve`, and the code of the databases. */
export interface TenantsOptions<Commands extends SqlFunctions, Queries extends SqlFunctions>
  extends Omit<ServeOptions, 'storage' | 'folder'>, DatabaseDefinition<Commands, Queries> {
  /** How many groups the tenants are spread over at the first start, such as 16. Splits add more. */
  readonly numGroups: number;
  /** The data folder. It must be on a local disk that has hard links. */
  readonly folder: string;
}

/** A member of a cluster that has a SQLite database for each tenant. It takes calls for all of them. */
export interface TenantsMember<Commands extends SqlFunctions, Queries extends SqlFunctions>
  extends
    Omit<Tenants<{ readonly migrations: unknown; readonly commands: Commands; readonly queries: Queries }>, 'of'>,
    TenantCopies,
    Omit<Member<never>, keyof Instances<never>> {
  /**
   * A tenant, which its first command creates. Each command takes effect exactly once, and your commands to one tenant
   * do so in the order of your calls. Without a key, it names one more tenant.
   */
  of(key?: InstanceKey, options?: CommandOptions): SqlCalls<Commands> & SqlCalls<Queries>;
}
