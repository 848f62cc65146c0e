import { invariant, isFlotillaError } from '@flotilla/errors';
import { isReturned } from '@flotilla/machine-format/internal';
import type { Runtime } from '@flotilla/runtime';
import {
  type ChangedFile,
  ChangeEncoder,
  type Chunk,
  type FileShape,
  type LoadOrder,
  type Run,
  type RunOrder,
  tenantName,
  type VacuumOrder,
} from '@flotilla/tenants/internal';
import type { Migration } from '../migrations/migration-files.js';
import type { PlainConnection } from '../connection/plain-connection.js';
import { migratedInMemory } from './empty-database.js';
import { loadFile, vacuumFile } from './loaded-file.js';
import { OpenTenant } from './open-tenant.js';
import { BATCH, type Batch, runBatch } from './run-batch.js';
import { isFull } from './size-limit.js';
import { outcomeWhenFull, type TenantFunctions } from './tenant-calls.js';
import { TenantMigrations } from './tenant-migrations.js';

/** What a thread needs to run tenants, besides their functions. */
export interface EngineSettings {
  readonly migrations: readonly Migration[];
  /** Begins the paths of its temporary files. */
  readonly scratch: string;
  readonly pagesMax: number;
}

/** A `Run` whose calls block. */
export interface EngineRun extends Omit<Run, 'nextChunk'> {
  nextChunk(): Chunk;
}

/** The caches of the open tenants take at most 64 MiB together. */
const WEIGHT_MAX = 16_384;
/** Their WALs take at most this many bytes of the disk for each page that a run may add, which is a quarter. */
const WAL_BYTES_PER_PAGE = 1_024;
/** During a deploy, calls need the schemas of this many releases. */
const EMPTY_MAX = 2;

/** Runs the calls of tenants with SQLite, in the thread in which it is. */
export class TenantEngine {
  readonly migrations: TenantMigrations;
  /** How many tenants it keeps open. */
  openMax: number = 1;
  readonly #settings: EngineSettings;
  readonly #functions: TenantFunctions;
  readonly #runtime: Runtime;
  /** By path, the least recently used first. One that is in a run is not among them. */
  readonly #open = new Map<string, { readonly tenant: OpenTenant; readonly usedAt: number }>();
  /** The paths of the runs whose tenants may stay open afterwards. */
  readonly #running = new Set<string>();
  #weight = 0;
  #walBytes = 0;
  #walBytesMax = Infinity;
  #links = 0;
  /** Stands for all missing tenants in queries, which cannot change it. There is one for each schema. */
  readonly #empty = new Map<number, PlainConnection>();

  constructor(settings: EngineSettings, functions: TenantFunctions, runtime: Runtime) {
    this.migrations = new TenantMigrations(settings.migrations);
    this.#settings = settings;
    this.#functions = functions;
    this.#runtime = runtime;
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
  run(order: RunOrder, begin: Batch['begin'] = () => () => false): EngineRun {
    for (let callsMax = Infinity; ;) {
      let present = -1;
      const batch = { order, callsMax, functions: this.#functions, runtime: this.#runtime };
      try {
        const run = order.kind === 'queries' && order.record === undefined ? this.#runOnEmpty : this.#runOnFile;
        return run.call(this, { ...batch, begin: (index) => begin((present = index)) });
      } catch (error) {
        if (present < 0 || !isFlotillaError(error) || !isFull(error)) throw error;
        if (present === 0)
          return { ...NO_CHANGE, outcomes: [[outcomeWhenFull(order.kind, order.limit, order.requests[0]?.caller)]] };
        callsMax = Math.ceil(present / 2);
      }
    }
  }

  #runOnEmpty(batch: Batch): EngineRun {
    const { schema } = batch.order.given ?? this.migrations.own;
    if (this.#empty.size > EMPTY_MAX || this.#empty.get(schema)?.failure !== undefined) this.#closeEmpty();
    const empty = this.#empty.get(schema) ?? migratedInMemory(this.migrations, undefined, batch.order);
    this.#empty.set(schema, empty);
    const begun = this.#runtime.now();
    return { ...NO_CHANGE, outcomes: runBatch(empty, batch), runMs: this.#runtime.now() - begun };
  }

  #closeEmpty(): void {
    for (const connection of this.#empty.values()) connection.close();
    this.#empty.clear();
  }

  #runOnFile(batch: Batch): EngineRun {
    const { order } = batch;
    const { kind, key, record, mustMigrate, stamp } = order;
    const path = connectionNameOf(order);
    this.#walBytesMax = WAL_BYTES_PER_PAGE * order.growthPagesMax;
    const tenant = this.#take(order);
    let isSettled = false;
    const end = (): void => {
      if (this.#running.delete(path) && isSettled && !tenant.isSpent) this.#keep(path, tenant);
      else tenant[Symbol.dispose]();
    };
    this.#running.add(path);
    try {
      tenant.limitGrowth(order.growthPagesMax);
      const begun = this.#runtime.now();
      tenant.checkBeforeRun(begun);
      if (mustMigrate) this.migrations.run(tenant.connection, tenantName(key), order);
      const outcomes = runBatch(tenant.connection, batch);
      const runMs = this.#runtime.now() - begun;
      // Only a command that has not thrown creates a tenant.
      const isLogged = record === undefined ? outcomes.flat().some(isReturned) : kind === 'commands' || mustMigrate;
      const changed = isLogged ? tenant.takeChange() : undefined;
      isSettled = changed === undefined;
      if (changed === undefined) return { ...NO_CHANGE, outcomes, runMs, [Symbol.dispose]: end };
      try {
        // Many short commands have not read much.
        tenant.checkAfterRun(runMs > 2 * BATCH.ms ? runMs : runMs / Math.max(1, outcomes.flat().length));
      } catch (error) {
        changed[Symbol.dispose]();
        throw error;
      }
      const encoded = (after: FileShape | undefined): void => {
        if (after !== undefined) tenant.adopt(stamp, after);
        isSettled = true;
      };
      const run = runOf(changed, encoded);
      return {
        ...run,
        outcomes,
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
  load(order: LoadOrder | VacuumOrder): EngineRun {
    this.#evict(this.openMax - 1);
    const target = `${this.#settings.scratch}${this.#links++}`;
    const changed = 'record' in order ? vacuumFile(order, target) : loadFile(order, this.migrations, target);
    return runOf(changed, () => undefined);
  }

  /** See `TenantRunner`. */
  release(start: string): void {
    if (start === '') this.#closeEmpty();
    for (const path of this.#running) if (path.startsWith(start)) this.#running.delete(path);
    for (const path of this.#open.keys()) if (path.startsWith(start)) this.#remove(path)?.[Symbol.dispose]();
  }

  /** Closes the tenants that were last used before that time. */
  closeUnusedSince(time: number): void {
    for (const [path, { usedAt }] of this.#open) if (usedAt < time) this.#remove(path)?.[Symbol.dispose]();
  }

  /** A connection whose last change was not applied, or that has missed one, has another stamp. */
  #take(order: RunOrder): OpenTenant {
    const known = this.#remove(connectionNameOf(order));
    if (known !== undefined && known.stamp === order.record?.stamp) return known;
    known?.[Symbol.dispose]();
    const { scratch, pagesMax } = this.#settings;
    this.#evict(this.openMax - 1);
    return new OpenTenant(order, `${scratch}${this.#links++}`, pagesMax, this.#runtime.now());
  }

  #keep(path: string, tenant: OpenTenant): void {
    invariant(!this.#open.has(path), 'a thread has one connection to a file');
    this.#open.set(path, { tenant, usedAt: this.#runtime.now() });
    this.#weight += tenant.weight;
    this.#walBytes += tenant.walBytes;
    this.#evict(this.openMax);
  }

  #evict(countMax: number): void {
    for (const path of this.#open.keys()) {
      if (this.#open.size <= countMax && this.#weight <= WEIGHT_MAX && this.#walBytes <= this.#walBytesMax) return;
      this.#remove(path)?.[Symbol.dispose]();
    }
  }

  #remove(path: string): OpenTenant | undefined {
    const { tenant } = this.#open.get(path) ?? {};
    this.#open.delete(path);
    this.#weight -= tenant?.weight ?? 0;
    this.#walBytes -= tenant?.walBytes ?? 0;
    return tenant;
  }
}

/** It begins with the path of the tenant's file, so that `release` also closes a copy. */
export function connectionNameOf({ paths, needsCopy }: RunOrder): string {
  return needsCopy === true ? `${paths.file} copy` : paths.file;
}

const NO_CHANGE: EngineRun = {
  outcomes: [],
  first: undefined,
  writtenPages: 0,
  nextChunk() {
    throw new Error('a run without a change has no chunks');
  },
  [Symbol.dispose]: () => undefined,
};

/** @param encoded Called after the last chunk, with the new shape of the file if it differs at all */
function runOf(changed: ChangedFile & Disposable, encoded: (after: FileShape | undefined) => void): EngineRun {
  try {
    const encoder = new ChangeEncoder(changed);
    const first = encoder.next();
    const isSame = first.after !== undefined && !encoder.hasChanged;
    const noted = (chunk: Chunk): Chunk => {
      if (chunk.after !== undefined) encoded(isSame ? undefined : chunk.after);
      return chunk;
    };
    noted(first);
    return {
      outcomes: [],
      first: isSame ? undefined : first,
      writtenPages: changed.written.length,
      nextChunk: () => noted(encoder.next()),
      [Symbol.dispose]: () => changed[Symbol.dispose](),
    };
  } catch (error) {
    changed[Symbol.dispose]();
    throw error;
  }
}
