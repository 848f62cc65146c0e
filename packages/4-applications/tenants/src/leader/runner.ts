// What runs the calls of tenants. `@flotilla/sqlite-engine` has the one for SQLite.
import type {
  CommandOrigin,
  MigrationIdentity,
  MigrationList,
  RecordedActions,
  Release,
  WorkFacts,
} from '@flotilla/machine/internal';
import type { Call } from '@flotilla/protocol/internal';
import type { TenantPaths } from '../files/tenant-paths.js';
import type { Chunk } from '../format/change-encoder.js';
import type { TenantRecord } from '../format/tenant-record.js';

/** What a member's program has. */
export interface TenantCode {
  readonly commands: readonly string[];
  readonly queries: readonly string[];
  readonly release: Release;
  /** See `historyInFile`. */
  readonly historyInFile?: (path: string) => readonly MigrationIdentity[] | undefined;
  /** Whether its migrations fail, or give another schema, if they run in this order. */
  readonly differsInOrder?: (order: readonly number[]) => boolean;
  /**
   * @param added The indexes of the new migrations, in ascending order
   * @throws {FlotillaError} InvalidConfig if one of them rebuilds a table, and thereby loses its triggers
   */
  readonly checkTriggers?: (added: readonly number[]) => void;
  /** @throws {FlotillaError} InvalidConfig if one of the migrations with these indexes would not do what it says */
  readonly checkTexts?: (added: readonly number[]) => void;
}

/** The key of an InvalidConfig from a trial: the migrations have run, but a new tenant would have another schema. */
export const SCHEMAS_DIFFER = 'schema';

/** Which migrations a run gives a database. */
export interface MigrationChoice {
  /** Those of a newer release, in place of the runner's own. */
  readonly given?: MigrationList | undefined;
  /** The ids of those that the cluster has taken back. Another may stand in the place of one. */
  readonly reverted?: readonly string[] | undefined;
}

/** The calls of one request. */
export interface CallsOfRequest {
  /** The subject of its token. */
  readonly caller: string | undefined;
  readonly calls: readonly Call[];
  /** Set for a timer or a message. */
  readonly origin?: CommandOrigin | undefined;
}

/** No command may make a tenant use more pages than this, unless it only deletes. */
export interface SizeLimit {
  readonly pages: number;
  /** `disk`: it is lower than the tenant's own, since the disk is nearly full. */
  readonly quota: 'tenant' | 'disk';
  /** The limit for a command that only deletes. It may add pages too, through a trigger or a full-text index. */
  readonly pagesAfterDelete: number;
}

/**
 * `RunSpec.recursionMs` on the event loop. A query that has met its limit last time gets less, since it blocks its
 * member.
 */
export const RECURSION_MS = { command: 60_000, query: 10_000, repeatedQuery: 250 } as const;

/** Calls to run on one tenant. Its file must not change meanwhile, or the run is worthless. */
export interface RunSpec extends MigrationChoice {
  readonly kind: 'commands' | 'queries';
  readonly key: string;
  readonly paths: TenantPaths;
  /** Undefined for a missing tenant. Queries then run on an empty schema, and change nothing. */
  readonly record: TenantRecord | undefined;
  /** For queries of a small tenant: the runner works on a copy, so the file may change once it has read that. */
  readonly needsCopy?: boolean | undefined;
  /** Whether the run must tell which queries have read `db.caller`. That makes them slower. */
  readonly notesCallerReaders?: boolean | undefined;
  /** Whether it may lack migrations, which then run first. */
  readonly mustMigrate: boolean;
  /**
   * For a trial: the ids of the migrations of the last deploy. With them, the run rejects with `SCHEMAS_DIFFER` unless
   * the tenant ends with the schema of a new one.
   */
  readonly deployed?: readonly string[] | undefined;
  /** The version that the tenant gets with this run's change. */
  readonly version: number;
  readonly limit: SizeLimit;
  /** A statement is ended once it has added more pages than this, since the disk has no space for them. */
  readonly growthPagesMax: number;
  /**
   * A call fails with LimitExceeded if one of its recursive statements runs for longer, or if it begins a statement
   * after this time. A command that has written may begin statements for five times as long.
   */
  readonly recursionMs: number;
  readonly requests: readonly CallsOfRequest[];
  /** Without them, commands can have no timers, effects and messages. */
  readonly facts?: WorkFacts | undefined;
}

/** What a runner asks and tells during a run. A call is named by its index among all calls of the spec. */
export interface RunWatch {
  /** Called when the run's turn has come. @throws if it must not run any more */
  checkBeforeRun(): void;
  /** Asked again and again while a call runs for long in a thread. After false, the call is interrupted. */
  isWanted(call: number, forMs: number): boolean;
  /** The interruption has not ended the call, so the run rejects. Its thread keeps the lock on the file. */
  threadGivenUp(call: number, isStillRunning: () => boolean): void;
}

/** An ordinary file that is to become a tenant. */
export interface LoadSpec extends MigrationChoice {
  readonly path: string;
  /** How many of the first migrations it has, if no tool has noted that in it. */
  readonly baseline: number;
  readonly limit: SizeLimit;
}

/** A tenant that is to be written anew, without its free pages. */
export interface VacuumSpec extends Pick<RunSpec, 'key' | 'paths'> {
  readonly record: TenantRecord;
}

/** How the function of one call has run. */
export interface CallNote {
  readonly ms: number;
  /** The message of SQLite, if an error of that has ended it. It has no argument of the call. */
  readonly sqlError: string | undefined;
}

/** What a run has found. It has not written to the tenant's file. */
export interface Run extends Disposable {
  /** Those of the first requests, and of the last one perhaps only its first calls. There is at least one call's. */
  readonly outcomes: readonly (readonly Uint8Array[])[];
  /** The first chunk of its change; undefined if it has changed nothing. */
  readonly first: Chunk | undefined;
  /** How many pages it has written. */
  readonly writtenPages: number;
  /** For a loaded file: how many migrations it has run, also those that the cluster has taken back. */
  readonly historyLength?: number | undefined;
  /** How long its queries have run, without the wait for their turn (ms). */
  readonly runMs?: number | undefined;
  /** The indexes of the queries that have read `db.caller`. Undefined if that is not known. */
  readonly callerReaders?: readonly number[] | undefined;
  /** By the index of each call whose function has begun. */
  readonly calls?: readonly (CallNote | undefined)[] | undefined;
  /** Undefined if its commands have recorded no action and no guess. */
  readonly recorded?: RecordedActions | undefined;
  /** Rejects with StorageCorrupt or StorageFailed. */
  nextChunk(): Promise<Chunk>;
}

export interface TenantRunner {
  readonly code: TenantCode;
  /** Whether a run blocks the event loop. */
  readonly blocks: boolean;
  /** Whether it has lost all its threads, and can run no call until the member restarts. */
  readonly isDead?: boolean;
  /** Whether a thread still has a file open that `release` has named. */
  readonly isReleasing?: boolean;
  /** Rejects with StorageCorrupt if the file is damaged, and with InvalidConfig if a migration fails. */
  run(spec: RunSpec, watch?: RunWatch): Promise<Run>;
  /** Rejects with InvalidArgument or QuotaExceeded if the file cannot be used. */
  load(spec: LoadSpec | VacuumSpec): Promise<Run>;
  /** Closes the files whose paths begin like this, once their runs have ended. */
  release(path: string): void;
}
