import { dirname } from 'node:path';
import { isFlotillaError } from '@flotilla/errors';
import { isReturned } from '@flotilla/machine-format/internal';
import type { Runtime } from '@flotilla/runtime';
import {
  type FileShape,
  type LoadSpec,
  noSpace,
  PAGE_BYTES,
  type RunSpec,
  tenantName,
  type VacuumSpec,
} from '@flotilla/tenants/internal';
import type { Migration } from '../schema-changes/migration-files.js';
import type { TenantConnection } from '../connection/tenant-connection.js';
import { migratedInMemory } from './empty-database.js';
import { type EngineRun, NO_CHANGE, runOf } from './engine-run.js';
import { loadFile, vacuumFile } from './loaded-file.js';
import { OpenTenant } from './open-tenant.js';
import { type OpenLimits, OpenTenants } from './open-tenants.js';
import { BATCH, type Batch, runBatch } from './call-batch.js';
import { migrateAndCompare } from './schema-comparison.js';
import { SharedRuns } from './shared-runs.js';
import { isDiskFull, isFull, isMigrationFull } from './size-limit.js';
import { outcomeWhenFull, type TenantFunctions } from './tenant-calls.js';
import { TenantMigrations } from './tenant-migrations.js';
import { makeTemplate } from './tenant-template.js';

/** What a thread needs to run tenants, besides their functions. */
export interface EngineSettings {
  readonly migrations: readonly Migration[];
  /** Begins the paths of its temporary files. */
  readonly scratch: string;
  readonly pagesMax: number;
  /** See `openScaleFor` (default 1). */
  readonly openScale?: number;
}

/** The caches of the open tenants take at most 64 MiB together, times `openScale`. */
const WEIGHT_MAX = 16_384;
/**
 * Their schemas and statements take at most `perScale` times `openScale` more. A small member still gets `least`, or a
 * few dozen tenants of an ORM would close each other all the time. Deno needs twice as much, since it compiles each
 * query in two forms.
 */
const COMPILED_BYTES = { perScale: 32 * 1_048_576, least: ('deno' in process.versions ? 192 : 96) * 1_048_576 };
/**
 * The WALs and copies of open tenants may fill a twelfth of the free disk: a quarter of each page that one command may
 * add.
 */
const WAL_BYTES_PER_PAGE = 1_024;
/** During a deploy, calls need the schemas of this many releases. */
const EMPTY_MAX = 2;

/** Runs the calls of tenants with SQLite, in the thread in which it is. */
export class TenantEngine {
  readonly migrations: TenantMigrations;
  /** How many tenants it keeps open. */
  openMax: number = 1;
  /** Its part of the member's memory and disk for those. It is below 1 in a thread, and beside other databases. */
  share: number = 1;
  /** Whether other threads may want its tenants. */
  isInThread = false;
  readonly #settings: EngineSettings;
  readonly #functions: TenantFunctions;
  readonly #runtime: Runtime;
  /** One that is in a run is not among them. */
  readonly #open = new OpenTenants();
  readonly #shared: SharedRuns;
  /** The paths of the runs whose tenants may stay open afterwards. */
  readonly #running = new Set<string>();
  /** In a thread: the connection of the last run, if another thread could not copy its file. */
  #largeName: string | undefined;
  #diskBytesMax = Infinity;
  #links = 0;
  #template: Uint8Array | undefined;
  /** Stands for all missing tenants in queries, which cannot change it. There is one for each schema. */
  readonly #empty = new Map<number, TenantConnection>();

  constructor(settings: EngineSettings, functions: TenantFunctions, runtime: Runtime) {
    this.migrations = new TenantMigrations(settings.migrations);
    this.#settings = settings;
    this.#functions = functions;
    this.#runtime = runtime;
    this.#shared = new SharedRuns(() => this.#newPath(), settings.pagesMax);
  }

  /**
   * See `TenantRunner`.
   *
   * SQLite reports its limit on pages and a write that the disk has refused in the same way. After such a write, the
   * WAL may have half a commit. So the connection is closed with all that the batch has done, and the calls before the
   * one that met it run again on a new one.
   *
   * @param begin See `Batch`
   */
  run(spec: RunSpec, begin: Batch['begin'] = () => () => false): EngineRun {
    this.#closeLargeBefore(connectionNameOf(spec));
    for (let callsMax = Infinity; ;) {
      let present = -1;
      const callerReaders = spec.notesCallerReaders === true ? new Set<number>() : undefined;
      const batch = { spec, callsMax, callerReaders, functions: this.#functions, runtime: this.#runtime };
      try {
        const run = spec.kind === 'queries' && spec.record === undefined ? this.#runOnEmpty : this.#runOnFile;
        const ran = run.call(this, { ...batch, begin: (index) => begin((present = index)) });
        return callerReaders === undefined ? ran : { ...ran, callerReaders: [...callerReaders] };
      } catch (error) {
        if (isMigrationFull(error) && this.#lacksDisk(spec)) throw noSpace('disk', 0, 0);
        if (present < 0 || !isFlotillaError(error) || !isFull(error)) throw error;
        if (present === 0) {
          const isDisk = isDiskFull(dirname(this.#settings.scratch));
          const limit = isDisk ? { ...spec.limit, quota: 'disk' as const } : spec.limit;
          return { ...NO_CHANGE, outcomes: [[outcomeWhenFull(spec.kind, limit, spec.requests[0]?.caller)]] };
        }
        callsMax = Math.ceil(present / 2);
      }
    }
  }

  /** The limits of a run come from an earlier measurement, so the disk may have been freed or filled since. */
  #lacksDisk({ limit, growthPagesMax }: RunSpec): boolean {
    const { pagesMax, scratch } = this.#settings;
    return limit.quota === 'disk' || growthPagesMax < pagesMax || isDiskFull(dirname(scratch));
  }

  #runOnEmpty(batch: Batch): EngineRun {
    const { schema } = batch.spec.given ?? this.migrations.own;
    const { failure, hasTooManyStatements = false } = this.#empty.get(schema) ?? {};
    if (this.#empty.size > EMPTY_MAX || failure !== undefined || hasTooManyStatements) this.#closeEmpty();
    const empty = this.#empty.get(schema) ?? migratedInMemory(this.migrations, undefined, batch.spec);
    this.#empty.set(schema, empty);
    const begun = this.#runtime.now();
    return { ...NO_CHANGE, ...runBatch(empty, batch), runMs: this.#runtime.now() - begun };
  }

  #closeEmpty(): void {
    for (const connection of this.#empty.values()) connection.close();
    this.#empty.clear();
  }

  #runOnFile(batch: Batch): EngineRun {
    const { spec } = batch;
    const { kind, key, record, mustMigrate, version } = spec;
    const path = connectionNameOf(spec);
    this.#diskBytesMax = WAL_BYTES_PER_PAGE * spec.growthPagesMax;
    const shared = this.#open.has(path) ? undefined : this.#shared.run(batch, this.openMax, this.hasRoom);
    if (shared !== undefined) return shared;
    const tenant = this.#take(spec);
    let isSettled = false;
    const end = (): void => {
      if (this.#running.delete(path) && isSettled && !tenant.isSpent) this.#keep(path, tenant);
      else tenant[Symbol.dispose]();
    };
    this.#running.add(path);
    try {
      tenant.limitGrowth(spec.growthPagesMax);
      const begun = this.#runtime.now();
      tenant.checkBeforeRun(begun);
      if (spec.deployed !== undefined) migrateAndCompare(tenant.connection, this.migrations, spec, spec.deployed);
      else if (mustMigrate) this.migrations.run(tenant.connection, tenantName(key), spec);
      tenant.connection.readSchema();
      const { outcomes, recorded, calls } = runBatch(tenant.connection, batch);
      const runMs = this.#runtime.now() - begun;
      tenant.hadFailedCommand ||= kind === 'commands' && !outcomes.flat().every(isReturned);
      // Only a command that has not thrown creates a tenant.
      const isLogged = record === undefined ? outcomes.flat().some(isReturned) : kind === 'commands' || mustMigrate;
      const changed = isLogged ? tenant.takeChange() : undefined;
      isSettled = changed === undefined;
      if (changed === undefined) return { ...NO_CHANGE, outcomes, recorded, calls, runMs, [Symbol.dispose]: end };
      try {
        // Many short commands have not read much.
        tenant.checkAfterRun(runMs > 2 * BATCH.ms ? runMs : runMs / Math.max(1, outcomes.flat().length));
      } catch (error) {
        changed[Symbol.dispose]();
        throw error;
      }
      const encoded = (after: FileShape | undefined): void => {
        if (after !== undefined) tenant.adopt(version, after);
        isSettled = true;
      };
      const run = runOf(changed, encoded);
      return {
        ...run,
        outcomes,
        recorded,
        calls,
        [Symbol.dispose]() {
          run[Symbol.dispose]();
          end();
        },
      };
    } catch (error) {
      end();
      throw error;
    }
  }

  /** See `TenantRunner`. */
  load(spec: LoadSpec | VacuumSpec): EngineRun {
    this.#closeLargeBefore(undefined);
    this.#shrinkTo(this.openMax - 1);
    const target = this.#newPath();
    if ('record' in spec) return runOf(vacuumFile(spec, target), () => undefined);
    const { changed, historyLength } = loadFile(spec, this.migrations, target);
    return { ...runOf(changed, () => undefined), historyLength };
  }

  /** See `TenantRunner`. */
  release(start: string): void {
    if (start === '') this.#closeEmpty();
    for (const path of this.#running) if (path.startsWith(start)) this.#running.delete(path);
    this.#open.close((name) => name.startsWith(start));
    this.#shared.close();
  }

  /** Closes one connection. Unlike `release`, it keeps the shared connection, so it does not serve an erasure. */
  close(name: string): void {
    this.#running.delete(name);
    this.#open.take(name)?.[Symbol.dispose]();
  }

  /** Whether it can open a tenant without closing another. */
  get hasRoom(): boolean {
    return this.#open.hasRoom(this.#limitsWith(this.openMax));
  }

  /** Whether it has a large tenant open, which it must close before it runs another tenant. */
  get hasLargeTenant(): boolean {
    return this.#largeName !== undefined && this.#open.has(this.#largeName);
  }

  /** Closes the tenants that were last used before that time. */
  closeUnusedSince(time: number): void {
    this.#open.close((_name, usedAt) => usedAt < time);
    this.#shared.close();
  }

  /** Whether the tenant of a spec has a connection that waits for its next run. */
  isOpen(spec: RunSpec): boolean {
    return this.#open.has(connectionNameOf(spec));
  }

  /** A connection whose last change was not applied, or that has missed one, has another version. */
  #take(spec: RunSpec): OpenTenant {
    const known = this.#open.take(connectionNameOf(spec));
    if (known !== undefined && known.version === spec.record?.version) return known;
    known?.[Symbol.dispose]();
    this.#shrinkTo(this.openMax - 1);
    try {
      const template = this.#templateFor(spec);
      return new OpenTenant(spec, this.#newPath(), this.#settings.pagesMax, this.#runtime.now(), template);
    } catch (error) {
      // As for migrations that meet a full disk. Any other error would make the caller try again until its timeout.
      const lacksSpace = isFlotillaError(error) && (error.code === 'StorageFull' || isFull(error));
      throw spec.record === undefined && lacksSpace ? noSpace('disk', 0, 0) : error;
    }
  }

  /** If it is above the limit of a tenant, all migrations run, and the one that needs too much fails. */
  #templateFor({ record, given, deployed }: RunSpec): Uint8Array | undefined {
    if (record !== undefined || given !== undefined || deployed !== undefined) return undefined;
    const template = (this.#template ??= makeTemplate(this.migrations, this.#newPath()));
    return template.length <= PAGE_BYTES * this.#settings.pagesMax ? template : undefined;
  }

  #keep(name: string, tenant: OpenTenant): void {
    this.#open.add(name, tenant, this.#runtime.now());
    if (this.isInThread && !tenant.mayBeCopied) this.#largeName = name;
    this.#shrinkTo(this.openMax);
  }

  #shrinkTo(count: number): void {
    this.#open.shrinkTo(this.#limitsWith(count));
  }

  #limitsWith(count: number): OpenLimits {
    const [{ share }, { openScale = 1 }] = [this, this.#settings];
    return {
      count,
      weight: share * openScale * WEIGHT_MAX,
      compiledBytes: share * Math.max(COMPILED_BYTES.least, openScale * COMPILED_BYTES.perScale),
      diskBytes: share * this.#diskBytesMax,
    };
  }

  /** The next run may be slow, and no other thread could have that tenant meanwhile. */
  #closeLargeBefore(next: string | undefined): void {
    if (this.#largeName !== undefined && this.#largeName !== next) this.#open.take(this.#largeName)?.[Symbol.dispose]();
    this.#largeName = undefined;
  }

  #newPath(): string {
    return `${this.#settings.scratch}${this.#links++}`;
  }
}

/** It begins with the path of the tenant's file, so that `release` also closes a copy. */
export function connectionNameOf({ paths, needsCopy }: RunSpec): string {
  return needsCopy === true ? `${paths.file} copy` : paths.file;
}
