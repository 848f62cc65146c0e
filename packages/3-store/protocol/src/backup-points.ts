// The types with which a program reaches automatic backups, and chooses a point in them.

/** The keys of an S3-compatible bucket. */
export interface BucketKeys {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  /** For temporary keys. */
  readonly sessionToken?: string | undefined;
  /** Default: the region in the host name of AWS, Backblaze or Scaleway, `auto` for R2, and otherwise `us-east-1`. */
  readonly region?: string | undefined;
}

/** Keys, or a function for keys that expire. The function is called for every request, so it should cache the keys. */
export type BucketCredentials = BucketKeys | (() => BucketKeys | Promise<BucketKeys>);

/** The secrets that backups need. */
export interface BackupAccess {
  /** The keys of a bucket. A folder needs no keys. */
  readonly credentials?: BucketCredentials | undefined;
  /** A random text of 32 to 1,024 characters, such as the output of `openssl rand -base64 32`. */
  readonly encryptionKey?: string | undefined;
}

/** Which point to take from the automatic backups in a folder or a bucket. */
export interface PointChoice extends BackupAccess {
  /**
   * The last point at or before this time is taken (default: the newest point). A Date, ms since 1970, or a text such
   * as `2027-01-03T14:04Z`, `yesterday 14:04 Europe/Berlin` or `10 minutes ago`.
   */
  readonly at?: Date | number | string | undefined;
  /** The id of the cluster, or its beginning. It is needed if several clusters have written there. */
  readonly cluster?: string | undefined;
}

/** The point that was taken from automatic backups. */
export interface BackupPoint {
  /** The id of the cluster that has written the point. */
  readonly cluster: string;
  /** In ms since 1970. The point has nothing that happened later. */
  readonly timeMs: number;
  /** False if the point lacks a tenant of which no member had a good copy. */
  readonly isComplete: boolean;
  /** The time of the last complete point up to this one, if there is such a point. */
  readonly lastCompleteMs: number | undefined;
  /** The local time zone, if `at` was a text that needed a zone and named none. */
  readonly assumedZone: string | undefined;
  /** True if `at` has not come yet, so that the newest point was taken. Its zone may be wrong. */
  readonly isAtInFuture: boolean;
}

/** How far a restore has come. */
export interface RestoreProgress {
  /** A backup is read and checked before anything is written. */
  readonly stage: 'reading' | 'writing';
  /** It begins at 0 for each pass over the backup. */
  readonly doneBytes: number;
  /** Undefined for a pipe. */
  readonly totalBytes: number | undefined;
}
