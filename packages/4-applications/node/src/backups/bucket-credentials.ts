import { invalidConfig, isError, isRecord, unauthorized } from '@flotilla/errors/internal';
import type { BucketCredentials, BucketKeys } from '@flotilla/protocol/internal';

const NAMES: readonly string[] = ['accessKeyId', 'secretAccessKey', 'sessionToken', 'region'];
const KEY = /^[!-~]{1,8192}$/;
const REGION = /^[\w-]{1,64}$/;

/**
 * Checks keys, and trims the white space around them. No error repeats a value.
 *
 * @throws {FlotillaError} InvalidConfig
 */
function checkedKeys(keys: unknown): BucketKeys {
  if (!isRecord(keys)) throw invalidConfig('credentials', 'must be an object with accessKeyId and secretAccessKey');
  const text = (name: string, pattern: RegExp, must: string): string => {
    const value = keys[name];
    if (typeof value === 'string' && pattern.test(value.trim())) return value.trim();
    throw invalidConfig(`credentials.${name}`, value === undefined ? 'is missing' : `must be ${must}`);
  };
  const key = (name: string): string => text(name, KEY, 'a text of 1 to 8192 ASCII characters without spaces');
  const isGiven = (name: string): boolean => keys[name] !== undefined && keys[name] !== '';
  return {
    accessKeyId: key('accessKeyId'),
    secretAccessKey: key('secretAccessKey'),
    sessionToken: isGiven('sessionToken') ? key('sessionToken') : undefined,
    region: isGiven('region') ? text('region', REGION, 'the name of a region, such as eu-central-1') : undefined,
  };
}

/** Checks the option. A function may return more fields, as the providers of the AWS SDK do. */
export function checkedCredentials(credentials: BucketCredentials): BucketCredentials {
  if (typeof credentials === 'function') return credentials;
  if (isRecord(credentials) && Object.keys(credentials).some((name) => !NAMES.includes(name))) {
    throw invalidConfig('credentials', `may contain only ${NAMES.join(', ')}`);
  }
  return checkedKeys(credentials);
}

/** The keys for one request. @throws {FlotillaError} Unauthorized, InvalidConfig */
export async function currentKeys(credentials: BucketCredentials): Promise<BucketKeys> {
  if (typeof credentials !== 'function') return credentials;
  let keys: unknown;
  try {
    keys = await credentials();
  } catch (error) {
    const kind = isError(error) ? error.name : 'a value';
    throw unauthorized(
      `the function in credentials threw ${kind}. Its message is left out, as it may contain a secret`,
    );
  }
  return checkedKeys(keys);
}
