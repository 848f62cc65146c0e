import type { ByteRange, Listing, ObjectStore, StoredObject } from '@flotilla/backups/internal';
import { type FlotillaError, isFlotillaError, unexpectedResponse } from '@flotilla/errors/internal';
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
const VERSIONING_BYTES_MAX = 65_536;
/** What a server, or a proxy in front of it, may answer to a listing at a path that is not the bucket's. */
const OF_WRONG_FORM: readonly string[] = ['UnexpectedResponse', 'PermissionDenied', 'InvalidConfig', 'Unauthorized'];

export interface BucketOptions {
  /** Sent with each upload. */
  readonly putHeaders?: Readonly<Record<string, string>> | undefined;
  /** With it, requests are retried for minutes. */
  readonly onRetry?: Patience['onRetry'] | undefined;
}

/** Backups in an S3-compatible bucket. */
export class BucketStore implements ObjectStore {
  readonly name: string;
  /** It keeps only the right form after the first listing that succeeds. */
  #address: BucketAddress;
  readonly #credentials: BucketCredentials;
  readonly #runtime: Runtime;
  readonly #options: BucketOptions;
  #hasAnswered = false;
  #hasShownVersion = false;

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
    const errors: FlotillaError[] = [];
    for (const form of this.#address.forms) {
      try {
        const listing = await this.#list(form, folder, signal);
        this.#address = { name: this.name, forms: [form] };
        return listing;
      } catch (error) {
        if (!isFlotillaError(error) || signal.aborted) throw error;
        errors.push(error);
        if (!OF_WRONG_FORM.includes(error.code)) break;
      }
    }
    // An answer that is not of S3 says the least about what is wrong.
    throw errors.find(({ code }) => code !== 'UnexpectedResponse') ?? (errors[0] as FlotillaError);
  }

  async keepsVersions(samplePath: string | undefined, signal: AbortSignal): Promise<boolean> {
    const answer = await this.#askForVersioning(signal).catch(() => '');
    if (/<VersioningConfiguration[\s/>]/.test(answer))
      return ['Enabled', 'Suspended'].includes(textOf(answer, 'Status') ?? '');
    // The keys may lack the right to ask, or the server may not know the question.
    if (samplePath !== undefined) await this.get(samplePath, signal, { offset: 0, length: 1 }).catch(() => undefined);
    return this.#hasShownVersion;
  }

  async #askForVersioning(signal: AbortSignal): Promise<string> {
    if (this.#address.forms.length > 1) await this.list('', signal);
    const url = `${this.#address.forms[0].bucketUrl}?versioning`;
    const { bytes } = await this.#send({ method: 'GET', url, name: this.name, bytesMax: VERSIONING_BYTES_MAX }, signal);
    return new TextDecoder().decode(bytes);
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
      if (this.#address.forms.length > 1 && isOfOtherBucket(form, textOf(xml, 'Name')))
        throw malformed('is that of another bucket');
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
    // Cloudflare R2 keeps no versions, but gives each upload the id of one.
    if (request.method !== 'PUT')
      this.#hasShownVersion ||= !['null', ''].includes(answer.headers.get('x-amz-version-id') ?? '');
    return answer;
  }

  #target(path: string): Pick<BucketRequest, 'url' | 'name'> {
    const url = [this.name, ...partsOf(path).map(encodeURIComponent)].join('/');
    return { url, name: url };
  }
}

/** Whether a server has ignored the path of a listing. Its answer would then seem to be that of an empty folder. */
function isOfOtherBucket({ bucketUrl, requiredName }: BucketForm, listed: string | undefined): boolean {
  if (requiredName !== undefined) return listed !== requiredName;
  const { hostname, pathname } = new URL(bucketUrl);
  return pathname !== '/' && pathname !== `/${listed}` && hostname.startsWith(`${listed}.`);
}
