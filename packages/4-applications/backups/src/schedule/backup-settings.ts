import { toHex, utf8Encode } from '@flotilla/bytes/internal';
import type { BackupPlace } from '../store/backup-place.js';
import type { OutputLimits } from '../writer/run-output.js';
import type { Retention } from './retention.js';

export interface BackupSettings {
  readonly place: BackupPlace;
  /** From the beginning of one run to that of the next. */
  readonly everyMs: number;
  readonly retention: Retention;
  readonly limits: OutputLimits;
}

export type LogBackups = (level: 'info' | 'warn', event: `backup.${string}`, fields: Record<string, unknown>) => void;

/** What the status of a member says about automatic backups. Times are in ms since 1970. */
export interface BackupsReport {
  /** The folder or URL. */
  readonly to: string;
  readonly everyMs: number;
  readonly isEncrypted: boolean;
  /** Equal for members with equal encryption keys; null without a key. */
  readonly keyId: string | null;
  /** See `Retention`. */
  readonly keepMs: number;
  /** Whether this member writes them now. */
  readonly isWriter: boolean;
  /** The value of `--cluster` for its points; null until this member has asked the cluster. */
  readonly cluster: string | null;
  /** The time of the last complete point; null before the first. */
  readonly lastGoodMs: number | null;
  /** The clock of this member. */
  readonly clockMs: number;
  /** Why the last run of this member has failed, or what the last point lacks; null if a later run has succeeded. */
  readonly failure: string | null;
  /** Why this member cannot read the last point; null if it can. */
  readonly unreadable: string | null;
  /** Which listed points cannot be restored; null if the last check has found none. */
  readonly damage: string | null;
  /** Why outdated series cannot be deleted; null if they can. */
  readonly pruneFailure: string | null;
  /** Data that is deleted now leaves the backups within so many ms, if they keep succeeding. */
  readonly erasedWithinMs: number;
}

/** Four bytes of a hash, which tell keys apart and give none away. */
export function keyIdOf({ tools, encryptionKey }: BackupPlace): string | null {
  if (encryptionKey === undefined) return null;
  return toHex(tools.sha256(utf8Encode(`the id of the key ${encryptionKey}`)).subarray(0, 4));
}
