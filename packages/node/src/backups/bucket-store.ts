import type { ByteRange, Listing, ObjectStore, StoredObject } from '@flotilla/backups/internal';
import { unexpectedResponse } from '@flotilla/errors/internal';
import type { BucketCredentials } from '@flotilla/protocol/internal';
import type { Runtime } from '@flotilla/runtime';
import type { BucketAddress } from './bucket-address.js';
import { type BucketAnswer, type BucketRequest, sendToBucket } from './bucket-request.js';
import { elementsOf, textOf } from './bucket-xml.js';
import { checkEntryCount, isPlainName, partsOf } from './object-paths.js';

/** A page has at most 1,000 keys of 1,024 bytes. */
const PAGE_BYTES_MAX = 8 * 1_048_576;
const PAGE_ENTRIES = 1000;
/** PUT and DELETE have no answer that matters. */
const IGNORED_BYTES_MAX = 65_536;

/** Backups in an S3-compatible bucket. */
export class BucketStore implements ObjectStore {
  readonly name: string;
  readonly #address: BucketAddress;
  readonly #send: (request: BucketRequest, signal: AbortSignal) => Promise<BucketAnswer>;

  constructor(address: BucketAddress, credentials: BucketCredentials, runtime: Runtime) {
    this.name = address.name;
    this.#address = address;
    this.#send = (request, signal) => sendToBucket(request, credentials, runtime, signal);
  }

  async put(path: string, body: Uint8Array, signal: AbortSignal): Promise<void> {
    await this.#send({ method: 'PUT', ...this.#target(path), body, bytesMax: IGNORED_BYTES_MAX }, signal);
  }

  async get(path: string, signal: AbortSignal, range?: ByteRange): Promise<Uint8Array | undefined> {
    return (await this.#send({ method: 'GET', ...this.#target(path), range }, signal)).bytes;
  }

  async delete(path: string, signal: AbortSignal): Promise<void> {
    await this.#send({ method: 'DELETE', ...this.#target(path), bytesMax: IGNORED_BYTES_MAX }, signal);
  }

  async list(folder: string, signal: AbortSignal): Promise<Listing> {
    const { name } = this.#target(folder);
    const prefix = [...this.#address.prefix, ...partsOf(folder), ''].join('/');
    const first = `${this.#address.bucketUrl}?list-type=2&delimiter=%2F&prefix=${encodeURIComponent(prefix)}`;
    const malformed = (reason: string): Error =>
      unexpectedResponse(name, `the listing of ${name} ${reason}. Check that the URL is https://HOST/BUCKET/PREFIX`);
    const objects = new Map<string, StoredObject>();
    const folders = new Set<string>();
    for (let url = first, pages = 1; ; pages++) {
      const { bytes, headers } = await this.#send({ method: 'GET', url, name, bytesMax: PAGE_BYTES_MAX }, signal);
      const xml = new TextDecoder().decode(bytes);
      if (!xml.includes('</ListBucketResult>')) throw malformed('is not a complete answer of S3');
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

  #target(path: string): Pick<BucketRequest, 'url' | 'name'> {
    const url = [this.name, ...partsOf(path).map(encodeURIComponent)].join('/');
    return { url, name: url };
  }
}
