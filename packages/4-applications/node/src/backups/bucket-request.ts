import { createHash } from 'node:crypto';
import type { ByteRange } from '@flotilla/backups/internal';
import { concat } from '@flotilla/bytes';
import { type FlotillaError, isFlotillaError } from '@flotilla/errors';
import { isError, timedOut, unexpectedResponse, unreachable } from '@flotilla/errors/internal';
import type { BucketCredentials, BucketKeys } from '@flotilla/protocol/internal';
import { type Backoff, backoffMs, delay, type Runtime, turn, withDeadline } from '@flotilla/runtime/internal';
import { AwsV4Signer } from 'aws4fetch';
import { denoHere, notPermitted } from '../deno/deno.js';
import { regionOfHost } from './bucket-address.js';
import { currentKeys } from './bucket-credentials.js';
import { harmless, isPassing, type Refusal, refusalError } from './bucket-errors.js';
import { textOf } from './bucket-xml.js';
import { http1Only } from './http1-only.js';
import { checkObjectSize } from './object-paths.js';
import { abortError, CALL_MS, transferMs } from './store-call.js';

export interface BucketRequest {
  readonly method: 'GET' | 'PUT' | 'DELETE';
  readonly url: string;
  /** The object or the folder, for messages. */
  readonly name: string;
  readonly body?: Uint8Array;
  readonly range?: ByteRange | undefined;
  /** The answer is cut after so many bytes. */
  readonly bytesMax?: number;
  readonly headers?: Readonly<Record<string, string>> | undefined;
}

/** Makes a reader outlast an outage, since a restore that fails must download everything again. */
export interface Patience {
  /** Until then, only a server that asks to slow down is waited for: any other failure may be a wrong URL. */
  readonly hasAnswered: boolean;
  /** Called before each attempt that a writer would no longer make. */
  readonly onRetry: (error: FlotillaError) => void;
}

export interface BucketAnswer {
  readonly headers: Headers;
  /** Undefined if the object is missing. */
  readonly bytes: Uint8Array | undefined;
}

const ATTEMPTS = 4;
const BACKOFF: Backoff = { firstMs: 250, maxMs: 6000 };
/** A reader retries one request for so long (ms). */
export const PATIENCE_MS: number = 15 * 60_000;
const ERROR_BYTES_MAX = 65_536;
/** A download times out if so many bytes take longer than `CALL_MS`. */
const PROGRESS_BYTES = 65_536;
/** A large body is hashed in steps of this size, between which the member serves. */
const HASH_STEP_BYTES = 524_288;

/** Signs and sends a request. Retries after network errors, timeouts and passing refusals. Follows no redirect. */
export async function sendToBucket(
  request: BucketRequest,
  credentials: BucketCredentials,
  runtime: Runtime,
  signal: AbortSignal,
  patience?: Patience,
): Promise<BucketAnswer> {
  requireNetPermission(new URL(request.url));
  try {
    const headers = await headersOf(request, runtime, signal);
    const expired = (): Error => timedOut('the function in credentials', CALL_MS);
    const startedAt = runtime.now();
    for (let attempt = 1; ; attempt++) {
      const keys = await withDeadline(runtime, { ms: CALL_MS, signal, expired }, () => currentKeys(credentials));
      const result = await exchange(request, headers, keys, runtime, signal).catch((error: unknown) => {
        if (isFlotillaError(error, 'Unreachable') || isFlotillaError(error, 'Timeout')) return error;
        throw error;
      });
      if ('bytes' in result) return result;
      const [error, status] = 'status' in result ? [refusalError(result, keys), result.status] : [result, 0];
      if ('status' in result && !isPassing(result)) throw error;
      if (attempt >= ATTEMPTS) {
        const mayEnd = patience?.hasAnswered === true || status === 503 || status === 429;
        if (patience === undefined || !mayEnd || signal.aborted || runtime.now() > startedAt + PATIENCE_MS) throw error;
        patience.onRetry(error);
      }
      await delay(runtime, backoffMs(BACKOFF, attempt) * (0.5 + runtime.random()), signal);
    }
  } catch (error) {
    throw signal.aborted ? abortError(signal) : error;
  }
}

/** Deno would otherwise prompt, which stops the whole member. */
function requireNetPermission({ hostname, port, protocol }: URL): void {
  const host = `${hostname}:${port || (protocol === 'https:' ? 443 : 80)}`;
  if ((denoHere()?.permission({ name: 'net', host }) ?? 'granted') === 'granted') return;
  throw notPermitted([`--allow-net=${host}`]);
}

/** Some servers check only the MD5 of a body, and others only its SHA-256. */
async function headersOf(
  { body, range, headers }: BucketRequest,
  runtime: Runtime,
  signal: AbortSignal,
): Promise<Record<string, string>> {
  const [md5, sha256] = [createHash('md5'), createHash('sha256')];
  for (let at = 0; body !== undefined && at < body.length; at += HASH_STEP_BYTES) {
    if (at > 0) await turn(runtime);
    signal.throwIfAborted();
    for (const hash of [md5, sha256]) hash.update(body.subarray(at, at + HASH_STEP_BYTES));
  }
  return {
    ...headers,
    'x-amz-content-sha256': sha256.digest('hex'),
    ...(body && { 'content-md5': md5.digest('base64'), 'content-type': 'application/octet-stream' }),
    ...(range && { range: `bytes=${range.offset}-${range.offset + range.length - 1}` }),
  };
}

/** One attempt. @throws {FlotillaError} Unreachable, Timeout, UnexpectedResponse, LimitExceeded */
async function exchange(
  request: BucketRequest,
  unsigned: Record<string, string>,
  keys: BucketKeys,
  runtime: Runtime,
  signal: AbortSignal,
): Promise<BucketAnswer | Refusal> {
  const { method, url, name, body, range, bytesMax = Infinity } = request;
  const connection = new AbortController();
  const within = <T>(ms: number, work: () => Promise<T>): Promise<T> =>
    withDeadline(runtime, { ms, signal, expired: () => timedOut(`${method} ${name}`, ms) }, work);
  try {
    const response = await within(transferMs(body?.length ?? 0), async () => {
      const headers = await signed(method, url, unsigned, keys);
      const content = (body ?? null) as Uint8Array<ArrayBuffer> | null;
      return fetch(url, {
        method,
        headers,
        body: content,
        redirect: 'manual',
        signal: connection.signal,
        ...http1Only(),
      });
    });
    const { status, headers } = response;
    const read = (offset: number, length: number): Promise<Uint8Array> =>
      readBody(response, name, { offset, length }, (step) => within(CALL_MS, step));
    // Some servers, such as rclone's, send a range with status 200.
    const first = response.ok ? /^bytes (\d+)-/.exec(headers.get('content-range') ?? '')?.[1] : undefined;
    if (range !== undefined && Number(first) === range.offset) return { headers, bytes: await read(0, range.length) };
    if (status === 206 || Number(first) > 0)
      throw unexpectedResponse(name, `${method} ${name} was answered with another range of bytes than it asked for`);
    // A server that ignores the range sends the whole object.
    if (response.ok) return { headers, bytes: await read(range?.offset ?? 0, range?.length ?? bytesMax) };
    const text = new TextDecoder().decode(await read(0, ERROR_BYTES_MAX));
    if (status === 416 && range !== undefined) return { headers, bytes: new Uint8Array() };
    if (status === 404 && method !== 'PUT' && textOf(text, 'Code') === 'NoSuchKey')
      return { headers, bytes: undefined };
    return { method, name, status, headers, body: text };
  } catch (error) {
    connection.abort();
    if (isFlotillaError(error)) throw error;
    const cause = isError(error) && isError(error.cause) ? error.cause : error;
    const why = harmless(isError(cause) ? cause.message || cause.name : String(cause), keys);
    throw unreachable(name, `${method} ${name} failed: ${why}. Check the URL and the network`);
  }
}

async function signed(
  method: string,
  url: string,
  headers: Record<string, string>,
  keys: BucketKeys,
): Promise<Headers> {
  const { accessKeyId, secretAccessKey, sessionToken = '', region = regionOfHost(new URL(url).hostname) ?? '' } = keys;
  const options = { method, url, headers, accessKeyId, secretAccessKey, sessionToken, region, service: 's3' };
  return (await new AwsV4Signer(options).sign()).headers;
}

/** Reads a range of a body, and drops the rest. `limited` puts a time limit on each step. */
async function readBody(
  response: Response,
  name: string,
  { offset, length }: ByteRange,
  limited: (step: () => Promise<boolean>) => Promise<boolean>,
): Promise<Uint8Array> {
  const reader: ReadableStreamDefaultReader<Uint8Array> | undefined = response.body?.getReader();
  if (reader === undefined) return new Uint8Array();
  const parts: Uint8Array[] = [];
  let position = 0;
  const step = async (): Promise<boolean> => {
    for (const goal = position + PROGRESS_BYTES; position < goal;) {
      const { done, value } = await reader.read();
      if (done) return false;
      const part = value.subarray(Math.max(0, offset - position), offset + length - position);
      if (part.length > 0) parts.push(part);
      position += value.length;
      checkObjectSize(name, position);
      // A body that ends with the range is read to its end, so that the connection can be used again.
      if (position > offset + length) return reader.cancel().then(() => false);
    }
    return true;
  };
  while (await limited(step));
  return concat(parts);
}
