import { archivedObject } from '@flotilla/backups/internal';
import { FlotillaError, invalidConfig, unauthorized, unexpectedResponse } from '@flotilla/errors/internal';
import type { BucketKeys } from '@flotilla/protocol/internal';
import { printable } from '../log/printable.js';
import { URL_FORMS } from './bucket-address.js';
import { textOf } from './bucket-xml.js';

/** An answer of a bucket's server that is not a success. */
export interface Refusal {
  readonly method: string;
  /** The URL of the object or of the folder. */
  readonly name: string;
  readonly status: number;
  readonly headers: Headers;
  readonly body: string;
}

const SHOWN_CHARACTERS_MAX = 200;
const WRONG_KEY = /^(InvalidAccessKeyId|SignatureDoesNotMatch|InvalidToken|ExpiredToken|TokenRefreshRequired)$/;
const WRONG_REGION = /^(AuthorizationHeaderMalformed|InvalidRegion(Name)?|IllegalLocationConstraintException)$/;
const FULL = /Quota|StorageFull|InsufficientStorage|CapExceeded|NotEnoughSpace/i;
const NEEDS_VIRTUAL_HOST = /^(VirtualHostDomainRequired|PathStyleDomainForbidden|SecondLevelDomainForbidden)$/;
const LOCKED = /object ?lock|WORM|retention|legal hold|immutab/i;
const OF_KMS = /\bkms[.: ]/i;
const OF_ENCRYPTION = /encrypt|\bSSE\b/i;
/** What a refusal without a reason may mean. AWS gives none for a policy that demands a header. */
const DENIED: Readonly<Record<string, string>> = {
  GET: 'The keys need the rights to list and get objects',
  PUT: 'Either the keys lack the right to put objects, or a policy of the bucket demands server-side encryption: see the option serverSideEncryption',
  DELETE: 'Either the keys lack the right to delete objects, or a retention lock protects the object',
};
const PASSING = /^(RequestTimeout|BadDigest|IncompleteBody|OperationAborted)$/;

/** Text from outside, without the keys, short, and harmless for a terminal. */
export function harmless(text: string, { accessKeyId, secretAccessKey, sessionToken }: BucketKeys): string {
  const secrets = [accessKeyId, secretAccessKey, ...(sessionToken === undefined ? [] : [sessionToken])]
    .flatMap((secret) => [secret, encodeURIComponent(secret)])
    .toSorted((first, second) => second.length - first.length);
  const hidden = secrets.reduce((rest, secret) => rest.replaceAll(secret, '…'), text);
  return printable(hidden.slice(0, SHOWN_CHARACTERS_MAX));
}

/** Whether the same request may succeed a little later. */
export function isPassing({ status, body }: Refusal): boolean {
  const code = textOf(body, 'Code') ?? '';
  if (status === 501 || status === 507 || FULL.test(code)) return false;
  return status >= 500 || status === 429 || status === 408 || PASSING.test(code);
}

export function refusalError({ method, name, status, headers, body }: Refusal, keys: BucketKeys): FlotillaError {
  const code = textOf(body, 'Code') ?? '';
  const told = [code, textOf(body, 'Message') ?? ''].filter((text) => text !== '').join(': ');
  const what = `${method} ${name} failed with status ${status}${told === '' ? '' : ` (${harmless(told, keys)})`}`;
  if ((status >= 300 && status < 400) || WRONG_REGION.test(code)) {
    const region = headers.get('x-amz-bucket-region') ?? textOf(body, 'Region');
    const endpoint = textOf(body, 'Endpoint') ?? headers.get('location')?.split('?')[0];
    const named = [
      ...(region === undefined ? [] : [`. The server names the region ${harmless(region, keys)}`]),
      ...(endpoint === undefined ? [] : [`. The server names the endpoint ${harmless(endpoint, keys)}`]),
    ];
    return invalidConfig('backups', `${what}${named.join('')}. Correct the URL, or the region of the credentials`);
  }
  if (code === 'NoSuchBucket') return invalidConfig('backups', `${what}. Create the bucket, or correct the URL`);
  if (code === 'RequestTimeTooSkewed') return unauthorized(`${what}. Correct the clock of this computer`);
  if (status === 401 || WRONG_KEY.test(code)) return unauthorized(`${what}. Check the credentials and their region`);
  if (status === 507 || FULL.test(code)) {
    const message = `${what}. Raise the quota of the bucket, or lower keepDays`;
    return new FlotillaError('StorageFull', { message, details: { path: name } });
  }
  const denied = (advice: string): FlotillaError =>
    new FlotillaError('PermissionDenied', { message: `${what}. ${advice}`, details: { action: `${method} ${name}` } });
  if (NEEDS_VIRTUAL_HOST.test(code))
    return invalidConfig('backups', `${what}. This server needs the form https://BUCKET.HOST/PREFIX`);
  if (code === 'InvalidObjectState') {
    const message = `${what}. The object is in an archive, such as Glacier. Have the provider bring it back, and remove the lifecycle rule that archives backups`;
    return archivedObject(name, message);
  }
  if (status < 500 && method === 'DELETE' && LOCKED.test(told))
    return denied('A retention lock protects the object. Make keepDays at least as long as the lock');
  if (status < 500 && OF_KMS.test(told))
    return denied('The KMS key of the server-side encryption cannot be used. Check that key and its policy');
  if ((status < 500 || status === 501) && method === 'PUT' && OF_ENCRYPTION.test(told))
    return invalidConfig('backups', `${what}. Set the option serverSideEncryption to what the bucket demands`);
  if (status === 403) return denied(DENIED[method] ?? '');
  if (status >= 500 || status === 429) {
    const message = `${what}. Check the server of the bucket`;
    return new FlotillaError('StorageFailed', { message, details: { operation: method, path: name } });
  }
  return unexpectedResponse(name, `${what}. Check that the URL has the form ${URL_FORMS}`);
}
