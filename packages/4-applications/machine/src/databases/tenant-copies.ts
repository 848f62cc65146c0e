import type { InstanceOptions, OutboxItem, ScheduledCommand } from '@flotilla/client';
import {
  type BackupPoint,
  type InstanceKey,
  type PointChoice,
  type RestoreProgress,
} from '@flotilla/protocol/internal';

/** Options for `copyTo`. The timeout is for each step. */
export interface CopyToOptions extends InstanceOptions {
  /** Default: the tenant without a key. */
  readonly key?: InstanceKey;
}

/** Options for `copyFrom`. For the place that its own option `backups` names, a member uses the secrets given there. */
export interface CopyFromOptions extends Omit<CopyToOptions, 'consistency'>, PointChoice {
  /** How many of the first migrations the file has, if neither Flotilla, Drizzle nor Prisma has noted that in it. */
  readonly baseline?: number;
  /** For a backup: the tenant to take from it (default: the one with the same key). */
  readonly sourceKey?: InstanceKey;
  /**
   * Whether a point of the automatic backups is taken before a tenant is replaced (default true). If that fails, the
   * call rejects and replaces nothing.
   */
  readonly point?: boolean | undefined;
  /** Called while a point of automatic backups is read. */
  readonly onProgress?: ((progress: RestoreProgress) => void) | undefined;
  /**
   * Called before anything is replaced, if migrations will run on the rows of a backup or of an earlier copy. Throw to
   * cancel. Without this option, the process gets the warning `FLOTILLA_MIGRATIONS`.
   */
  readonly onMigrations?: ((migrations: readonly PendingMigration[]) => void | Promise<void>) | undefined;
}

/** A migration that runs on restored rows, since the backup is older than it. */
export interface PendingMigration {
  /** As the line `-- flotilla: edited from ID` takes it. */
  readonly id: string;
  /** Its file, or its place in the list. */
  readonly label: string;
  /** The first 400 characters of its SQL, in one line. */
  readonly sql: string;
}

/** What has become of the timers and effects of a tenant that was restored from a backup. */
export interface RestoreReport {
  /** The time of the point, or the time at which a backup file was begun, in ms since 1970. */
  readonly backupAtMs: number;
  /** Only for automatic backups. */
  readonly point?: BackupPoint;
  /** The timers that wait again. A copy under another key gets none. */
  readonly timerCount: number;
  /**
   * The timers that were due or had failed, and so may have run since the backup. They are failed work now: give
   * their ids to `retryWork` or `dropWork`.
   */
  readonly setAside: readonly ScheduledCommand[];
  /** The effects that were under way or had failed. The rows never hear of those that have ended since. */
  readonly effects: readonly (OutboxItem & { readonly hasEnded: boolean })[];
}

/** What a member does with the files of tenants. */
export interface TenantCopies {
  /**
   * Writes a tenant to a new, ordinary file, as of one moment, while its commands go on. Rejects with InvalidArgument
   * if the file exists, or the tenant does not.
   */
  copyTo(path: string, options?: CopyToOptions): Promise<void>;
  /**
   * Creates a tenant, or replaces it in one step, from a SQLite file, a backup file, or the folder or bucket of
   * automatic backups. The migrations that it lacks run first. A backup also replaces its timers, and gives a report.
   * A SQLite file leaves them as they are. With automatic backups, a point is taken before a tenant is replaced.
   */
  copyFrom(path: string | URL, options?: CopyFromOptions): Promise<RestoreReport | undefined>;
  /**
   * Gives the free pages of a tenant back to the disks, and resolves to its size before and after. Its calls wait
   * meanwhile. Rejects with InvalidArgument if it does not exist.
   */
  vacuum(
    key?: InstanceKey,
    options?: Omit<InstanceOptions, 'consistency'>,
  ): Promise<{ readonly bytesBefore: number; readonly bytes: number }>;
}
