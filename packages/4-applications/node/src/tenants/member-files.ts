// Once a cluster has databases, each replica must apply the entries of tenants, whatever its member's program has. So
// the folder and the cluster decide whether a member keeps files. Otherwise no deploy of a database could be taken
// back.
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { ProgramNeeds } from '@flotilla/cluster/internal';
import { invalidConfig } from '@flotilla/errors/internal';
import type { KvGroups } from '@flotilla/kv';
import { DEFAULT_MACHINE } from '@flotilla/protocol/internal';
import { systemRuntime } from '@flotilla/runtime/system';
import type { Catalog } from '@flotilla/storage';
import { nodeDisk, storageError, SyncThreads } from '@flotilla/storage-node/internal';
import { type DatabaseOptions, type KeptTenants, keepTenants, type RunnerFactory } from '@flotilla/tenants/internal';
import { BACKUP_TOOLS } from '../backups/backup-tools.js';
import { TENANTS_FOLDER } from '../migrations/tenants-folder.js';
import { foreignFolder, kindOfFolder, markFolder, markNewFolder } from '../server/folder-kind.js';
import type { MemberDatabases } from './member-databases.js';

type RunningDatabase = DatabaseOptions & { readonly runner: ReturnType<RunnerFactory> };

/** The files of tenants on one member, and the threads for them. It does nothing until the member needs it. */
export class MemberFiles implements ProgramNeeds {
  /** A folder for files on their way. Each start empties it. Hard links need it on the disk of the tenants. */
  readonly scratch: string;
  readonly databases: ReadonlyMap<string, RunningDatabase>;
  /** Undefined while the member keeps no files. */
  kept: KeptTenants | undefined;
  readonly #hasFolder: boolean;
  readonly #groups: KvGroups;
  readonly #syncs = new SyncThreads();
  #catalog: Catalog | undefined;
  #marking: Promise<void> | undefined;

  /** @param dataFolder Empty if the program has given the storage */
  constructor(dataFolder: string, groups: KvGroups, program: MemberDatabases | undefined) {
    this.scratch = join(dataFolder, 'machines', 'scratch');
    this.#hasFolder = dataFolder !== '';
    this.#groups = groups;
    const all = [...(program?.byName ?? [])];
    this.databases = new Map(
      all.map(([name, { runnerOf, tenantBytesMax }], at) => {
        const scratch = name === DEFAULT_MACHINE ? this.scratch : join(this.scratch, `database-${at}`);
        return [name, { runner: runnerOf(scratch, 1 / all.length), scratch, tenantBytesMax }];
      }),
    );
  }

  /**
   * Call it once the folder is locked, and dispose of its result after the node has stopped. Rejects with InvalidConfig
   * if the folder does not fit the program.
   */
  async open(catalog: Catalog): Promise<Disposable> {
    this.#catalog = catalog;
    const kind = await this.#claim(catalog);
    const stopping = { [Symbol.dispose]: () => this.#stop() };
    if (kind === 'stores' && this.databases.size === 0) return stopping;
    this.#emptyScratch();
    try {
      for (const { runner } of this.databases.values()) await runner.start();
    } catch (error) {
      this.#stop();
      throw error;
    }
    this.#keep();
    return stopping;
  }

  /** A folder of stores gets its mark only when a group opens. It may turn out to be that of a single group. */
  async #claim(catalog: Catalog): Promise<'stores' | 'tenants' | 'databases'> {
    const found = await kindOfFolder(catalog);
    if (found === 'bytes' || (found === 'tenants' && !TENANTS_FOLDER.opensWith(this.databases)))
      throw foreignFolder(found);
    if (found === 'databases') this.#marking = Promise.resolve();
    if (found !== undefined) return found;
    const kind = this.databases.size === 0 ? 'stores' : 'databases';
    await markNewFolder(catalog, kind);
    return kind;
  }

  /** @throws {FlotillaError} InvalidConfig, StorageFailed */
  beforeDataGroup(cluster: { readonly hasDatabases: boolean }): void {
    if (this.kept !== undefined || !cluster.hasDatabases) return;
    if (!this.#hasFolder) throw invalidConfig('storage', 'this cluster has databases, whose files need a folder');
    this.#emptyScratch();
    this.#keep();
  }

  #keep(): void {
    // A start that finds its port taken is repeated.
    this.kept ??= keepTenants(this.#groups, systemRuntime, {
      disk: nodeDisk(this.scratch, this.#syncs.sync),
      databases: this.databases,
      markFolder: () => this.#mark(),
      sha256: (bytes) => BACKUP_TOOLS.sha256(bytes),
    });
  }

  #mark(): Promise<void> {
    return (this.#marking ??= markFolder(this.#catalog as Catalog, 'databases').catch((error: unknown) => {
      this.#marking = undefined;
      throw error;
    }));
  }

  #emptyScratch(): void {
    try {
      rmSync(this.scratch, { recursive: true, force: true });
      for (const { scratch } of [this, ...this.databases.values()])
        mkdirSync(scratch, { recursive: true, mode: 0o700 });
    } catch (error) {
      throw storageError('write', this.scratch, error);
    }
  }

  #stop(): void {
    for (const { runner } of this.databases.values()) runner.stop();
    this.#syncs.stop();
  }
}
