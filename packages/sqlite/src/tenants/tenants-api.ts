import type { CommandOptions, FlotillaClient, InstanceOptions, Instances, Tenants } from '@flotilla/client';
import type { Member } from '@flotilla/machine';
import type { ServeOptions } from '@flotilla/node';
import type { SqlCalls, SqlFunctions, SqliteDefinition } from '../sqlite-api.js';

/** Options for `replicateSqlite` with a database for each tenant: those of `serve`, and the code of the databases. */
export interface TenantsOptions<Commands extends SqlFunctions, Queries extends SqlFunctions>
  extends
    Omit<
      ServeOptions,
      | 'quotaBytes'
      | 'visitorQuotaBytes'
      | 'historyBytes'
      | 'historyVersions'
      | 'splitBytes'
      | 'splitRequestsPerSecond'
      | 'storage'
      | 'folder'
    >,
    Pick<SqliteDefinition<Commands, Queries>, 'migrations' | 'commands' | 'queries'> {
  /** How many groups the tenants are spread over. It never changes, so take 16, unless one would get over 10 GiB. */
  readonly numGroups: number;
  /** The data folder. It must be on a local disk that has hard links. */
  readonly folder: string;
  /**
   * The module that exports `commands` and `queries`, as a URL or a path. With it, they run in threads, and a slow one
   * delays only its own tenant. Without it, they run on the event loop.
   */
  readonly module?: URL | string;
  /** No command may make a tenant larger than this, unless it only deletes (default 4 GiB). */
  readonly tenantBytesMax?: number;
}

/** Options for `copyTo`. The timeout is for each step. */
export interface CopyToOptions extends InstanceOptions {
  /** Default: the tenant without a key. */
  readonly key?: string | undefined;
}

/** Options for `copyFrom`. */
export interface CopyFromOptions extends Omit<CopyToOptions, 'consistency'> {
  /** How many of the first migrations the file has, if neither Flotilla, Drizzle nor Prisma has noted that in it. */
  readonly baseline?: number;
}

/** A member of a cluster that has a SQLite database for each tenant. It takes calls for all of them. */
export interface TenantsMember<Commands extends SqlFunctions, Queries extends SqlFunctions>
  extends
    Omit<Tenants<{ readonly migrations: unknown; readonly commands: Commands; readonly queries: Queries }>, 'of'>,
    Omit<Member<never>, keyof Instances<never> | 'client'> {
  /**
   * A tenant, which its first command creates. Each command takes effect exactly once, and your commands to one tenant
   * do so in the order of your calls. Without a key, it names one more tenant.
   */
  of(key?: string, options?: CommandOptions): SqlCalls<Commands> & SqlCalls<Queries>;
  /**
   * Writes a tenant to a new, ordinary file, as of one moment, while its commands go on. Rejects with InvalidArgument
   * if the file exists, or the tenant does not.
   */
  copyTo(path: string, options?: CopyToOptions): Promise<void>;
  /** Creates a tenant from a SQLite file, or replaces it in one step. The migrations that it lacks run first. */
  copyFrom(path: string, options?: CopyFromOptions): Promise<void>;
  /**
   * Gives the free pages of a tenant back to the disks, and resolves to its size before and after. Its calls wait
   * meanwhile. Rejects with InvalidArgument if it does not exist.
   */
  vacuum(
    key?: string,
    options?: Omit<InstanceOptions, 'consistency'>,
  ): Promise<{ readonly bytesBefore: number; readonly bytes: number }>;
  /** A client with all rights, for `admin`. The cluster has no keys and no locks. It needs no closing. */
  client(signal?: AbortSignal): Promise<FlotillaClient>;
}
