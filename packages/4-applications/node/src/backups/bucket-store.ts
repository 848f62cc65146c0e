import type { ByteRange, Listing, ObjectStore, StoredObject } from '@flotilla/backups/internal';
import { isFlotillaError, unexpectedResponse } from '@flotilla/errors/internal';
import type { BucketCredentials } from '@flotilla/protocol/internal';
import type { Runtime } from '@flotilla/runtime';
import { type BucketAddress, type BucketForm, URL_FORMS } from './bucket-address.js';
import { type BucketAnswer, type BucketRequest, type Patience, sendToBucket } from './bucket-request.js';
import { elementsOf, textOf } from './bucket-xml.js';
import { checkEntryCount, isPlainName, partsOf } from './object-paths.js';

/** A page has at most 1,000 keys of 1,024 bytes. */
const PAGE_BYTES_MAX = 8 * 1_048_576;
const PAGE_ENTRIES = 1000;
/** PUT and DELETE have no answer that matters. */
const IGNORED_BYTES_MAX = 65_536;
/** What a server may answer if it takes the bucket from the host name, and is asked for one in the path. */
const OF_WRONG_FORM: readonly string[] = ['UnexpectedResponse', 'PermissionDenied', 'InvalidConfig'];

export interface BucketOptions {
  /** Sent with each upload. */
  readonly putHeaders?: Readonly<Record<string, string>> | undefined;
  /** With it, requests are retried for minutes. */
  readonly onRetry?: Patience['onRetry'] | undefined;
}

/** Backups in an S3-compatible bucket. */
export class BucketStore implements ObjectStore {
  readonly name: string;
  keepsVersions = false;
  /** It loses its other form with the first listing that succeeds. */
  #address: BucketAddress;
  readonly #credentials: BucketCredentials;
  readonly #runtime: Runtime;
  readonly #options: BucketOptions;
  #hasAnswered = false;

  constructor(address: BucketAddress, credentials: BucketCredentials, runtime: Runtime, options: BucketOptions = {}) {
    this.name = address.name;
    this.#address = address;
    this.#credentials = credentials;
    this.#runtime = runtime;
    this.#options = options;
  }

  /** The same bucket with other options. */
  with(options: BucketOptions): BucketStore {
    return new BucketStore(this.#address, this.#credentials, this.#runtime, options);
  }

  async put(path: string, body: Uint8Array, signal: AbortSignal): Promise<void> {
    const headers = this.#options.putHeaders;
    await this.#send({ method: 'PUT', ...this.#target(path), body, headers, bytesMax: IGNORED_BYTES_MAX }, signal);
  }

  async get(path: string, signal: AbortSignal, range?: ByteRange): Promise<Uint8Array | undefined> {
    return (await this.#send({ method: 'GET', ...this.#target(path), range }, signal)).bytes;
  }

  async delete(path: string, signal: AbortSignal): Promise<void> {
    await this.#send({ method: 'DELETE', ...this.#target(path), bytesMax: IGNORED_BYTES_MAX }, signal);
  }

  async list(folder: string, signal: AbortSignal): Promise<Listing> {
    const address = this.#address;
    const { otherForm } = address;
    const listAs = async (form: BucketForm): Promise<Listing> => {
      const listing = await this.#list(form, folder, signal);
      this.#address = { ...address, ...form, otherForm: undefined };
      return listing;
    };
    try {
      return await listAs(address);
    } catch (error) {
      if (otherForm === undefined || !isFlotillaError(error) || !OF_WRONG_FORM.includes(error.code)) throw error;
      return await listAs(otherForm).catch((other: unknown) => {
        throw error.code === 'UnexpectedResponse' ? other : error;
      });
    }
  }

  async #list(form: BucketForm, folder: string, signal: AbortSignal): Promise<Listing> {
    const { name } = this.#target(folder);
    const prefix = [...form.prefix, ...partsOf(folder), ''].join('/');
    const first = `${form.bucketUrl}?list-type=2&delimiter=%2F&prefix=${encodeURIComponent(prefix)}`;
    const malformed = (reason: string): Error =>
      unexpectedResponse(name, `the listing of ${name} ${reason}. Check that the URL is ${URL_FORMS}`);
    const objects = new Map<string, StoredObject>();
    const folders = new Set<string>();
    for (let url = first, pages = 1; ; pages++) {
      const { bytes, headers } = await this.#send({ method: 'GET', url, name, bytesMax: PAGE_BYTES_MAX }, signal);
      const xml = new TextDecoder().decode(bytes);
      if (!xml.includes('</ListBucketResult>')) throw malformed('is not a complete answer of S3');
      if (isOfBucketInHost(form, textOf(xml, 'Name')) && this.#address.otherForm !== undefined)
        throw malformed('is that of the bucket in the host name');
      for (const entry of elementsOf(xml, 'Contents')) {
        const key = textOf(entry, 'Key');
        const size = Number(textOf(entry, 'Size'));
        const modifiedMs = Date.parse(textOf(entry, 'LastModified') ?? '');
        if (key?.startsWith(prefix) !== true || !(size >= 0) || Number.isNaN(modifiedMs)) {
          throw malformed('has an invalid entry');
        }
        const inFolder = key.slice(prefix.length);
        if (isPlainName(inFolder)) objects.set(inFolder, { name: inFolder, size, modifiedMs });
      }
      for (const entry of elementsOf(xml, 'CommonPrefixes')) {
        const key = textOf(entry, 'Prefix');
        if (key?.startsWith(prefix) !== true) throw malformed('has an invalid folder');
        const inFolder = key.slice(prefix.length, -1);
        if (isPlainName(inFolder)) folders.add(inFolder);
      }
      if (textOf(xml, 'IsTruncated') !== 'true') {
        const nowMs = Date.parse(headers.get('date') ?? '');
        return {
          objects: [...objects.values()],
          folders: [...folders],
          nowMs: Number.isNaN(nowMs) ? undefined : nowMs,
        };
      }
      checkEntryCount(name, Math.max(objects.size + folders.size, pages * PAGE_ENTRIES));
      const token = textOf(xml, 'NextContinuationToken') ?? '';
      const next = `${first}&continuation-token=${encodeURIComponent(token.toWellFormed())}`;
      if (token === '' || next === url) throw malformed('does not lead to its next page');
      url = next;
    }
  }

  async #send(request: BucketRequest, signal: AbortSignal): Promise<BucketAnswer> {
    const { onRetry } = this.#options;
    const patience = onRetry && { onRetry, hasAnswered: this.#hasAnswered };
    const answer = await sendToBucket(request, this.#credentials, this.#runtime, signal, patience);
    this.#hasAnswered = true;
    this.keepsVersions ||= !['null', ''].includes(answer.headers.get('x-amz-version-id') ?? '');
    return answer;
  }

  #target(path: string): Pick<BucketRequest, 'url' | 'name'> {
    const url = [this.name, ...partsOf(path).map(encodeURIComponent)].join('/');
    return { url, name: url };
  }
}

/** Whether a server has ignored the path of a listing. Its answer would then seem to be that of an empty folder. */
function isOfBucketInHost({ bucketUrl }: BucketForm, listed: string | undefined): boolean {
  const { hostname, pathname } = new URL(bucketUrl);
  return pathname !== '/' && pathname !== `/${listed}` && hostname.startsWith(`${listed}.`);
}
