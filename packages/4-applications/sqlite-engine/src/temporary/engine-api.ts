// What `LocalCluster` and the simulator see of the engine. They are portable, so these types name nothing of Node.
import type { Runtime } from '@flotilla/runtime';
import type { MachineFolders } from '@flotilla/storage';
import type { TenantDisk } from '@flotilla/storage/internal';
import type { keepTenants, TenantRunner } from '@flotilla/tenants/internal';
import type { SqliteDefinition } from '../database-api.js';

export type { Database, SqliteDefinition } from '../database-api.js';

/** What a member with temporary files is made of. */
export interface TemporaryParts extends Omit<Parameters<typeof keepTenants>[2], 'disk' | 'databases'> {
  readonly groups: Parameters<typeof keepTenants>[0];
  readonly runtime: Runtime;
  readonly databases: ReadonlyMap<string, LoadedDatabase>;
}

/** The options `release` and `module` of a database, and the imports of that module as a runtime resolves them. */
export interface DatabaseOrigin {
  readonly release?: string | undefined;
  readonly module?: string | undefined;
  readonly imports?:
    | readonly { readonly parent: string; readonly specifier: string; readonly url: string }[]
    | undefined;
}

/** Runs tenants in temporary folders. */
export interface TemporaryEngine {
  /** Rejects with InvalidArgument or InvalidConfig. It waits for I/O only if the migrations are in a folder. */
  readonly loadDatabase: (
    code: SqliteDefinition,
    tenantBytesMax?: number,
    origin?: DatabaseOrigin,
  ) => Promise<LoadedDatabase>;
  readonly createFolder: () => TemporaryFolder;
  /** Puts together what one process of a member needs, on the files that the last one has left in the folder. */
  readonly startMember: (folder: TemporaryFolder, parts: TemporaryParts) => Promise<TemporaryMember>;
  /** Runs a query on a database with these bytes. */
  readonly rowsOf: <Row>(bytes: Uint8Array, sql: string) => Row[];
}

/** The code of a database, checked, with its migrations read. */
export interface LoadedDatabase {
  readonly tenantBytesMax: number;
  /** Runs the calls without threads, and waits for nothing but `runtime`. It empties the folder `scratch` first. */
  startRunner(scratch: string, runtime: Runtime): Promise<StartedRunner>;
}

export interface TemporaryMember {
  /** From now on, it changes no tenant's file. */
  crash(): void;
  /** Closes its tenants. Call it once its node has stopped, also after a crash. */
  stop(): void;
}

export interface StartedRunner extends TenantRunner {
  /** Closes its tenants. */
  stop(): void;
}

/**
 * A real folder for the files of tenants, since SQLite reads no others. Each call blocks until it is done, because
 * virtual time does not wait for I/O. Nothing is synced. Disposing of it removes it.
 */
export interface TemporaryFolder extends Disposable {
  readonly path: string;
  /** It takes absolute paths. */
  readonly disk: TenantDisk;
  readonly machineFolders: MachineFolders;
}
