import type { TenantTypes } from '@flotilla/client';
import { invalidArgument } from '@flotilla/errors/internal';
import {
  type CodeFiles,
  databaseMachine,
  isDatabase,
  isMachine,
  type MachinesByName,
  machinesByName,
  releaseNameOf,
} from '@flotilla/machine/internal';
import { holdTimeFor, type Runtime } from '@flotilla/runtime/internal';
import {
  type SqliteDefinition,
  type LoadedDatabase,
  loadEngine,
  type TemporaryEngine,
} from '@flotilla/sqlite-engine/internal/temporary';
import { sourceOfDatabase } from '@flotilla/tenants/internal';

/** The machines and databases for the nodes of a `LocalCluster`. */
export interface LocalCode {
  readonly machines: MachinesByName;
  /** Those among them that are databases. */
  readonly databases: ReadonlyMap<string, LoadedDatabase>;
  /** Set once the cluster has had a database. Its nodes keep files from then on. */
  readonly engine: TemporaryEngine | undefined;
  /** The option `release`. */
  readonly name?: string | undefined;
  /** What a real member would read of each machine's files. By default, the paths of those files stand for them. */
  readonly files?: ReadonlyMap<string, CodeFiles>;
}

interface CodeOptions {
  readonly machine?: unknown;
  readonly machines?: unknown;
  readonly release?: unknown;
  readonly disk?: unknown;
}

/**
 * Loads SQLite, and reads the migrations, if there is a database. Rejects with InvalidArgument or InvalidConfig.
 *
 * @param engine That of the cluster's earlier code
 */
export async function loadCode(options: CodeOptions, runtime: Runtime, engine?: TemporaryEngine): Promise<LocalCode> {
  const machine = isModuleOfDatabase(options.machine) ? databaseMachine(options.machine, {}) : options.machine;
  const machines = machinesByName({ machine, machines: options.machines });
  const defined = [...machines].filter(([, each]) => isDatabase(each));
  const ofModule = machine === options.machine ? undefined : (options.machine as { release?: unknown }).release;
  const name = releaseNameOf(options.release ?? (typeof ofModule === 'string' ? ofModule : undefined));
  if (defined.length === 0) return { machines, databases: new Map(), engine, name };
  if (options.disk !== undefined)
    throw invalidArgument(
      'disk',
      'a cluster with a database keeps its files in temporary folders, and its logs in memory',
    );
  const loading = loadEngine().then(async (loaded): Promise<LocalCode> => {
    const databases = new Map<string, LoadedDatabase>();
    for (const [database, each] of defined) {
      const { tenantBytesMax, release, module } = sourceOfDatabase(each) ?? {};
      const code = each as object as SqliteDefinition;
      databases.set(database, await loaded.loadDatabase(code, tenantBytesMax, { release, module }));
    }
    return { machines, databases, engine: loaded, name };
  });
  return await holdTimeFor(runtime, loading);
}

function isModuleOfDatabase(machine: unknown): machine is TenantTypes {
  return typeof machine === 'object' && machine !== null && 'migrations' in machine && !isMachine(machine);
}
