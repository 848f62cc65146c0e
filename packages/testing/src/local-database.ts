import type { TenantTypes } from '@flotilla/client';
import { invalidArgument } from '@flotilla/errors/internal';
import type { Runtime } from '@flotilla/runtime';
import { holdTimeFor } from '@flotilla/runtime/internal';
import {
  type DatabaseCode,
  type LoadedDatabase,
  loadEngine,
  type OwnClient,
  type TemporaryEngine,
  type TemporaryFolder,
  type TemporaryMember,
} from '@flotilla/sqlite-engine/internal/temporary';

/** The options that name the code of a node, or that tenants cannot use. */
type CodeOptions = { readonly [Name in 'machine' | 'machines' | 'effects' | 'disk']?: unknown };

const NOT_WITH_TENANTS = {
  machines: 'a cluster with a database runs no other machines',
  effects: 'a database has no effects',
  disk: 'a cluster with a database keeps its files in temporary folders, and its logs in memory',
} as const;

/** Whether the option `machine` is the module of a database. */
export function isDatabase(machine: unknown): machine is TenantTypes {
  return typeof machine === 'object' && machine !== null && 'migrations' in machine;
}

/** The code of a database, for the nodes of a `LocalCluster`. */
export class LocalDatabase {
  readonly #engine: TemporaryEngine;
  readonly #database: LoadedDatabase;

  private constructor(engine: TemporaryEngine, database: LoadedDatabase) {
    this.#engine = engine;
    this.#database = database;
  }

  /** Loads SQLite, and reads the migrations of `options.machine`. Rejects with InvalidArgument or InvalidConfig. */
  static async load(options: CodeOptions, runtime: Runtime): Promise<LocalDatabase> {
    for (const [name, reason] of Object.entries(NOT_WITH_TENANTS))
      if (options[name as keyof CodeOptions] !== undefined) throw invalidArgument(name, reason);
    const loading = loadEngine().then(
      async (engine) => new LocalDatabase(engine, await engine.loadDatabase(options.machine as DatabaseCode)),
    );
    return await holdTimeFor(runtime, loading);
  }

  createFolder(): TemporaryFolder {
    return this.#engine.createFolder();
  }

  startMember(folder: TemporaryFolder, runtime: Runtime, client: OwnClient): Promise<TemporaryMember> {
    return this.#engine.startMember(this.#database, folder, runtime, client);
  }
}
