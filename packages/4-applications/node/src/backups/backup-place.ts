import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { BackupPlace, ObjectStore } from '@flotilla/backups/internal';
import { invalidConfig, isRecord } from '@flotilla/errors/internal';
import type { BackupAccess, BucketCredentials } from '@flotilla/protocol/internal';
import { systemRuntime } from '@flotilla/runtime/system';
import { parsePath, type PathHost } from '../files/parse-path.js';
import { BACKUP_TOOLS } from './backup-tools.js';
import { BACKUP_VARIABLES as VARIABLES } from './backup-variables.js';
import { parseBucketAddress } from './bucket-address.js';
import { checkedCredentials } from './bucket-credentials.js';
import { type BucketOptions, BucketStore } from './bucket-store.js';
import { FolderStore } from './folder-store.js';

export type { BackupAccess };

const LOCATION_CHARACTERS_MAX = 800;
const KEY_CHARACTERS_MIN = 32;
const KEY_CHARACTERS_MAX = 1024;

/**
 * The folder or the bucket at a location. Reads and writes nothing. No error repeats a secret or a URL.
 *
 * @param known A place whose secrets are the default if the location is the same
 * @throws {FlotillaError} InvalidConfig
 */
export function backupPlaceOf(location: string | URL, access: BackupAccess, known?: BackupPlace): BackupPlace {
  if (
    !isRecord(access as unknown) ||
    Object.keys(access).some((name) => name !== 'credentials' && name !== 'encryptionKey')
  ) {
    throw invalidConfig('backups', 'the access may contain only credentials and encryptionKey');
  }
  const credentials = access.credentials === undefined ? undefined : checkedCredentials(access.credentials);
  const encryptionKey = access.encryptionKey === undefined ? undefined : checkedEncryptionKey(access.encryptionKey);
  const store = storeAt(location, credentials, known?.store);
  const knownKey = known?.store.name === store.name ? known.encryptionKey : undefined;
  return { store, tools: BACKUP_TOOLS, encryptionKey: encryptionKey ?? knownKey };
}

/** The same place with options that only a bucket has. */
export function withBucketOptions(place: BackupPlace, options: BucketOptions): BackupPlace {
  return place.store instanceof BucketStore ? { ...place, store: place.store.with(options) } : place;
}

/**
 * The access that the variables FLOTILLA_BACKUP_* give. Empty keys of a bucket count as unset. @throws InvalidConfig
 */
export function backupAccessFromEnvironment(env: Readonly<Record<string, string | undefined>>): BackupAccess {
  const read = (name: keyof typeof VARIABLES): string | undefined => env[VARIABLES[name]] || undefined;
  const [accessKeyId, secretAccessKey, encryptionKey] = [
    read('accessKeyId'),
    read('secretAccessKey'),
    // An empty key is refused later, as any key that is too short.
    env[VARIABLES.encryptionKey],
  ];
  const key = encryptionKey === undefined ? {} : { encryptionKey };
  if (accessKeyId === undefined && secretAccessKey === undefined) return key;
  if (accessKeyId === undefined)
    throw invalidConfig(VARIABLES.accessKeyId, `is needed with ${VARIABLES.secretAccessKey}`);
  if (secretAccessKey === undefined)
    throw invalidConfig(VARIABLES.secretAccessKey, `is needed with ${VARIABLES.accessKeyId}`);
  return {
    credentials: { accessKeyId, secretAccessKey, sessionToken: read('sessionToken'), region: read('region') },
    ...key,
  };
}

/** Whether a location is the URL of a bucket, or is meant as one. A Windows drive has only one letter. */
export function isBucketLocation(location: string | URL): boolean {
  return /^\s*(?!file:)[a-z][a-z\d+]+:\//i.test(String(location));
}

function storeAt(
  location: unknown,
  credentials: BucketCredentials | undefined,
  known: ObjectStore | undefined,
): ObjectStore {
  const text = location instanceof URL ? location.href : location;
  if (typeof text !== 'string' || text.trim() === '' || text.length > LOCATION_CHARACTERS_MAX) {
    throw invalidConfig(
      'backups',
      `must name a folder or the URL of a bucket, in 1 to ${LOCATION_CHARACTERS_MAX} characters`,
    );
  }
  if (isBucketLocation(text)) {
    const address = parseBucketAddress(text.trim());
    if (credentials !== undefined) return new BucketStore(address, credentials, systemRuntime);
    if (known?.name === address.name) return known;
    const variables = `${VARIABLES.accessKeyId} and ${VARIABLES.secretAccessKey}`;
    throw invalidConfig(
      'credentials',
      `a bucket needs keys. A program gives credentials; the command reads ${variables}`,
    );
  }
  if (credentials !== undefined && /^[\w-]+([.:@][\w-]+)+\//.test(text)) {
    throw invalidConfig(
      'backups',
      'the location looks like a URL without https://. If it is a folder, begin it with ./',
    );
  }
  return new FolderStore(pathOfLocation(text, 'backups'), systemRuntime);
}

/** The absolute path that a path or a file: URL names. @throws {FlotillaError} InvalidConfig */
export function pathOfLocation(text: string, option: string, host?: PathHost): string {
  if (!/^file:\//i.test(text)) return resolve(parsePath(text, option, host));
  try {
    return resolve(fileURLToPath(text));
  } catch {
    throw invalidConfig(option, 'the file: URL does not name a path of this computer');
  }
}

function checkedEncryptionKey(key: unknown): string {
  const trimmed = typeof key === 'string' ? key.trim() : '';
  if (trimmed.length >= KEY_CHARACTERS_MIN && trimmed.length <= KEY_CHARACTERS_MAX) return trimmed;
  const must = `must be a random text of ${KEY_CHARACTERS_MIN} to ${KEY_CHARACTERS_MAX} characters`;
  throw invalidConfig('encryptionKey', `${must}. Make a key with: openssl rand -base64 32`);
}
