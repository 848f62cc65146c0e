import { invalidConfig } from '@flotilla/errors/internal';

/** One way to read a URL. The URLs of objects are the same in each, and only those of listings differ. */
export interface BucketForm {
  /** The URL of the bucket itself, without a slash at its end. */
  readonly bucketUrl: string;
  /** The folders above the backups. */
  readonly prefix: readonly string[];
  /** The name that a listing must have. It is set where a server that ignores the path would list another folder. */
  readonly requiredName?: string;
}

/** Where in which bucket the backups are. */
export interface BucketAddress {
  /** The URL with the prefix, for messages. */
  readonly name: string;
  /** The most likely form comes first. If there are several, only the server can tell which is right. */
  readonly forms: readonly [BucketForm, ...BucketForm[]];
}

/** Hosts that are known to begin with the name of a bucket. */
const VIRTUAL_HOSTS: readonly RegExp[] = [
  /.\.bucket\.vpce-[a-z\d-]+\.s3\.[a-z\d-]+\.vpce\.amazonaws\.com(\.cn)?$/,
  /.\.s3([.-](?!vpce\.)[a-z\d-]+){0,3}\.(amazonaws\.com(\.cn)?|backblazeb2\.com|wasabisys\.com|scw\.cloud)$/,
  /.\.[\da-f]{32}(\.[a-z]+)?\.r2\.cloudflarestorage\.com$/,
  /.\.[a-z\d]+\.(digitaloceanspaces|your-objectstorage)\.com$/,
  /.\.storage\.googleapis\.com$/,
];
/** Hosts that cannot begin with the name of a bucket, unless they are among those above. */
const PLAIN_HOST = /^[\d.]+$|^[^.]+$|\.(amazonaws\.com(\.cn)?|cloudflarestorage\.com)$/;
/** Without a path, a host must look like a bucket in front of the host of a service. */
const BUCKET_AND_SERVICE = /^(?!s3[.-])([^.]+\.){3}/;
const REGIONS: readonly RegExp[] = [
  /[.-]([a-z]{2}(?:-gov)?-[a-z]+-\d+)(?:\.vpce)?\.amazonaws\.com(?:\.cn)?$/,
  /(?:^|\.)s3\.([a-z\d-]+)\.scw\.cloud$/,
];
export const URL_FORMS = 'https://HOST[/PATH]/BUCKET/PREFIX or https://BUCKET.HOST/PREFIX';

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
  if (!/^https?:\/\/[^/]/i.test(text) || !URL.canParse(text)) throw refuse(`must have the form ${URL_FORMS}`);
  const { origin, hostname, pathname } = new URL(text);
  const parts = pathname.split('/').filter((part) => part !== '');
  if (!parts.every((part) => /^[\w.=-]+$/.test(part))) {
    throw refuse('may have only letters, digits and the characters . _ = - / in its path');
  }
  const name = [origin, ...parts].join('/');
  const inHost: BucketForm = { bucketUrl: origin, prefix: parts };
  const isPlain = PLAIN_HOST.test(hostname);
  const [bucket, ...prefix] = parts;
  const isVirtual = VIRTUAL_HOSTS.some((host) => host.test(hostname));
  if (isVirtual || (bucket === undefined && !isPlain && BUCKET_AND_SERVICE.test(hostname)))
    return { name, forms: [inHost] };
  if (bucket === undefined) throw refuse(`does not name a bucket, or lacks a prefix. Write ${URL_FORMS}`);
  const inPath: BucketForm = { bucketUrl: `${origin}/${bucket}`, prefix };
  // Supabase, and a gateway behind a proxy, serve S3 below a path.
  const belowPath = prefix.map((requiredName, at): BucketForm => ({
    bucketUrl: [inPath.bucketUrl, ...prefix.slice(0, at + 1)].join('/'),
    prefix: prefix.slice(at + 1),
    requiredName,
  }));
  return { name, forms: [inPath, ...(isPlain ? [] : [inHost]), ...belowPath] };
}

/** The region in a host name of AWS or Scaleway. The signer itself knows those of Backblaze and R2. */
export function regionOfHost(hostname: string): string | undefined {
  const region = REGIONS.map((pattern) => pattern.exec(hostname)?.[1]).find((found) => found !== undefined);
  return region ?? (hostname.endsWith('.amazonaws.com') ? 'us-east-1' : undefined);
}
