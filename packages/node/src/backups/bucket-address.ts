import { invalidConfig } from '@flotilla/errors/internal';

/** Where in which bucket the backups are. */
export interface BucketAddress {
  /** The URL of the bucket itself, without a slash at its end. */
  readonly bucketUrl: string;
  /** The folders above the backups. */
  readonly prefix: readonly string[];
  /** The URL with the prefix, for messages. */
  readonly name: string;
}

/** Hosts that begin with the name of a bucket. For any other host, the path begins with that name. */
const VIRTUAL_HOSTS: readonly RegExp[] = [
  /.\.s3([.-][a-z\d-]+){0,3}\.(amazonaws\.com(\.cn)?|backblazeb2\.com|wasabisys\.com|scw\.cloud)$/,
  /.\.[\da-f]{32}(\.[a-z]+)?\.r2\.cloudflarestorage\.com$/,
  /.\.[a-z\d]+\.(digitaloceanspaces|your-objectstorage)\.com$/,
  /.\.storage\.googleapis\.com$/,
];
const FORM = 'https://HOST/BUCKET/PREFIX, or for AWS https://BUCKET.s3.REGION.amazonaws.com/PREFIX';

/**
 * Reads the URL of a bucket. No error repeats the URL, which may have a secret in it.
 *
 * @throws {FlotillaError} InvalidConfig
 */
export function parseBucketAddress(text: string): BucketAddress {
  const refuse = (reason: string): Error => invalidConfig('backups', `the URL of the bucket ${reason}`);
  if (/[@?#]/.test(text)) {
    throw refuse('must not have a user, a password, a query or a fragment. Give the keys as credentials');
  }
  if (!/^https?:\/\/[^/]/i.test(text) || !URL.canParse(text)) throw refuse(`must have the form ${FORM}`);
  const { origin, hostname, pathname } = new URL(text);
  const parts = pathname.split('/').filter((part) => part !== '');
  if (!parts.every((part) => /^[\w.=-]+$/.test(part))) {
    throw refuse('may have only letters, digits and the characters . _ = - / in its path');
  }
  const bucketParts = VIRTUAL_HOSTS.some((host) => host.test(hostname)) ? 0 : 1;
  if (parts.length < bucketParts) throw refuse(`does not name a bucket. Write ${FORM}`);
  return {
    bucketUrl: [origin, ...parts.slice(0, bucketParts)].join('/'),
    prefix: parts.slice(bucketParts),
    name: [origin, ...parts].join('/'),
  };
}
