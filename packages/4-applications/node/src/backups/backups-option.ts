import { isAbsolute, relative, sep } from 'node:path';
import { type BackupSettings, OUTPUT_LIMITS, retentionOf } from '@flotilla/backups/internal';
import { knownOptions } from '@flotilla/cluster/internal';
import { checkNoneUnset, type GuardedOptions, invalidConfig, isRecord } from '@flotilla/errors/internal';
import { type BackupAccess, backupPlaceOf, isBucketLocation, withBucketOptions } from './backup-place.js';
import { BACKUP_VARIABLES } from './backup-variables.js';

/** The option `backups`. Give all members the same. It needs either `encryptionKey` or `unencrypted`. */
export interface BackupsOptions extends BackupAccess {
  /**
   * The URL of an S3-compatible bucket, such as `https://s3.example.com/bucket/shop`, or a folder that all members
   * mount.
   */
  readonly to: string | URL;
  /** The time between two points, in ms (default 15 minutes; from 1 second to 7 days). */
  readonly everyMs?: number | undefined;
  /** For how many days a point can be restored (default 7; from 1 to 3,650). */
  readonly keepDays?: number | undefined;
  /** Asks the bucket to encrypt each object, for a bucket whose policy demands that. It is independent of the key. */
  readonly serverSideEncryption?: 'AES256' | 'aws:kms' | 'aws:kms:dsse';
  /** The id, ARN or alias of the key for `aws:kms` (default: the key that the bucket chooses). */
  readonly kmsKeyId?: string;
  /** Stores the backups without `encryptionKey`, so that all who can read the store can read the data. */
  readonly unencrypted?: boolean | undefined;
}

const ENCRYPTIONS: readonly unknown[] = ['AES256', 'aws:kms', 'aws:kms:dsse'];

const GUARDED: GuardedOptions = {
  serverSideEncryption: "use the bucket's own default",
  kmsKeyId: 'let the bucket choose the key',
};

const NUMBERS = {
  everyMs: { fallback: 15 * 60_000, least: 1_000, most: 7 * 86_400_000 },
  keepDays: { fallback: 7, least: 1, most: 3_650 },
} as const;

/**
 * Checks the option, without any I/O. No error repeats a secret or a URL.
 *
 * @param dataFolder Absolute; empty if the member has none
 * @throws {FlotillaError} InvalidConfig
 */
export function backupSettingsOf(options: BackupsOptions, dataFolder: string): BackupSettings {
  if (!isRecord(options as unknown))
    throw invalidConfig('backups', 'must be an object, such as { to, encryptionKey } or { to, unencrypted: true }');
  knownOptions('backups.', options, [
    'to',
    'credentials',
    'encryptionKey',
    'serverSideEncryption',
    'kmsKeyId',
    'unencrypted',
    ...Object.keys(NUMBERS),
  ]);
  checkNoneUnset(options, GUARDED, 'backups.');
  const { to, credentials, encryptionKey, unencrypted = false } = options;
  if (typeof unencrypted !== 'boolean') throw invalidConfig('backups.unencrypted', 'must be true or false');
  if (unencrypted && encryptionKey !== undefined)
    throw invalidConfig('backups.unencrypted', 'cannot be given together with an encryption key');
  const place = withBucketOptions(backupPlaceOf(to, { credentials, encryptionKey }), {
    putHeaders: putHeadersOf(options),
  });
  if (!isBucketLocation(to) && dataFolder !== '' && isWithin(dataFolder, place.store.name))
    throw invalidConfig(
      'backups',
      'must not be within the data folder, since it would be lost together with that folder',
    );
  const [everyMs, keepDays] = [numberOf(options, 'everyMs'), numberOf(options, 'keepDays')];
  if (encryptionKey === undefined && !unencrypted) throw missingKey();
  return { place, everyMs, retention: retentionOf(keepDays), limits: OUTPUT_LIMITS };
}

/** The command cannot tell a variable that was forgotten from a key that is not wanted. */
function missingKey(): Error {
  return invalidConfig(
    'backups.encryptionKey',
    `is not set, so the backups would be clear text. Give a key (${BACKUP_VARIABLES.encryptionKey} for the command), ` +
      'or choose clear text with unencrypted: true (--backup-unencrypted)',
  );
}

function putHeadersOf({ to, serverSideEncryption, kmsKeyId }: BackupsOptions): Record<string, string> {
  if (kmsKeyId !== undefined && !String(serverSideEncryption).startsWith('aws:kms'))
    throw invalidConfig('backups.kmsKeyId', 'needs the serverSideEncryption aws:kms or aws:kms:dsse');
  if (kmsKeyId !== undefined && (typeof kmsKeyId !== 'string' || !/^[!-~]{1,2048}$/.test(kmsKeyId)))
    throw invalidConfig('backups.kmsKeyId', 'must be a text of 1 to 2048 ASCII characters without spaces');
  if (serverSideEncryption === undefined) return {};
  if (!ENCRYPTIONS.includes(serverSideEncryption))
    throw invalidConfig('backups.serverSideEncryption', `must be one of ${ENCRYPTIONS.join(', ')}`);
  if (!isBucketLocation(to))
    throw invalidConfig('backups.serverSideEncryption', 'needs a bucket. To encrypt a folder, give encryptionKey');
  return {
    'x-amz-server-side-encryption': serverSideEncryption,
    ...(kmsKeyId !== undefined && { 'x-amz-server-side-encryption-aws-kms-key-id': kmsKeyId }),
  };
}

function numberOf(options: BackupsOptions, name: keyof typeof NUMBERS): number {
  const { fallback, least, most } = NUMBERS[name];
  const value = options[name] ?? fallback;
  if (Number.isInteger(value) && value >= least && value <= most) return value;
  throw invalidConfig(`backups.${name}`, `must be a whole number from ${least} to ${most}`);
}

function isWithin(folder: string, path: string): boolean {
  const way = relative(folder, path);
  return !isAbsolute(way) && way.split(sep)[0] !== '..';
}
