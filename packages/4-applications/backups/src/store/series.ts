import { concat, decode, encode, equals, utf8Encode } from '@flotilla/bytes/internal';
import { checkSize, unsupportedVersion } from '@flotilla/errors/internal';
import { HASH_BYTES } from '@flotilla/tenants/internal';
import { damagedObject, wrongKey } from '../format/backup-errors.js';
import { needsPatches } from '../format/entries.js';
import {
  FIRST_INDEX_VERSION,
  INDEX,
  INDEX_BYTES_MAX,
  INDEX_MAGIC,
  INDEX_VERSION,
  type IndexContent,
  PATCHES_INDEX_VERSION,
} from '../format/index-format.js';
import { isOfMachines } from '../format/machine-entries.js';
import {
  byName,
  type IndexName,
  PACK_NAME,
  parseIndexName,
  parseSeriesName,
  RESTORED_FROM,
  type SeriesName,
} from '../format/object-names.js';
import type { BackupPlace, Cipher } from './backup-place.js';
import type { StoredObject } from './object-store.js';

const MAGIC = utf8Encode(INDEX_MAGIC);
const SHA256_BYTES = 32;

export interface ListedIndex extends IndexName {
  readonly modifiedMs: number;
}

export interface ClusterFolder {
  /** Oldest first. */
  readonly all: Series[];
  /** The folders of the clusters from which this one descends by restores. */
  readonly predecessors: readonly string[];
  readonly nowMs: number | undefined;
}

/** The series of one cluster. */
export async function listSeries(place: BackupPlace, cluster: string, signal: AbortSignal): Promise<ClusterFolder> {
  const { folders, objects, nowMs } = await place.store.list(cluster, signal);
  const names = folders.flatMap((name) => parseSeriesName(name) ?? []).sort(byName);
  const predecessors = objects.flatMap(({ name }) =>
    name.startsWith(RESTORED_FROM) ? name.slice(RESTORED_FROM.length) : [],
  );
  return { all: names.map((name) => new Series(place, cluster, name)), predecessors, nowMs };
}

/** The objects of one full run, and of the runs that build on it. Series share nothing. */
export class Series {
  readonly place: BackupPlace;
  readonly id: SeriesName;
  readonly path: string;
  #cipher: Cipher | undefined;

  constructor(place: BackupPlace, cluster: string, id: SeriesName) {
    this.place = place;
    this.id = id;
    this.path = `${cluster}/${id.name}`;
  }

  indexPath(name: string): string {
    return `${this.path}/index/${name}`;
  }

  packPath(name: string): string {
    return `${this.path}/packs/${name}`;
  }

  /** Oldest first. */
  async listIndexes(signal: AbortSignal): Promise<ListedIndex[]> {
    const { objects } = await this.place.store.list(`${this.path}/index`, signal);
    const indexes = objects.flatMap(({ name, modifiedMs }) => {
      const parsed = parseIndexName(name);
      return parsed === undefined ? [] : [{ ...parsed, modifiedMs }];
    });
    return indexes.sort(byName);
  }

  async listPacks(signal: AbortSignal): Promise<StoredObject[]> {
    const { objects } = await this.place.store.list(`${this.path}/packs`, signal);
    return objects.filter(({ name }) => PACK_NAME.test(name));
  }

  hashOf(plain: Uint8Array): Uint8Array {
    return this.place.tools.sha256(plain).subarray(0, HASH_BYTES);
  }

  /** Compresses, and encrypts if there is a key. */
  async seal(plain: Uint8Array): Promise<Uint8Array> {
    const packed = await this.place.tools.compress(plain);
    return this.#cipherIfAny()?.encrypt(packed) ?? packed;
  }

  /** Resolves to undefined if the bytes cannot be read. The caller checks the hash of the result. */
  async unseal(sealed: Uint8Array, bytesMax: number): Promise<Uint8Array | undefined> {
    const packed = this.#decrypt(sealed);
    return packed && (await this.place.tools.decompress(packed, bytesMax));
  }

  /** @throws {FlotillaError} LimitExceeded */
  async encodeIndex(content: IndexContent): Promise<Uint8Array> {
    const plain = encode(INDEX, content);
    checkSize('the index of a backup', plain.length, INDEX_BYTES_MAX);
    const flags = Uint8Array.of(versionFor(content), Number(this.place.encryptionKey !== undefined));
    const bytes = concat([MAGIC, flags, await this.seal(plain)]);
    return concat([bytes, this.place.tools.sha256(bytes)]);
  }

  /** @throws {FlotillaError} StorageCorrupt; InvalidArgument if the key does not fit; IncompatibleVersion */
  async readIndex(name: string, signal: AbortSignal): Promise<IndexContent> {
    const { store, tools, encryptionKey } = this.place;
    const damaged = (reason: string): Error => damagedObject(store.name, this.indexPath(name), reason);
    const stored = await store.get(this.indexPath(name), signal);
    if (stored === undefined) throw damaged('it is missing');
    const bytes = stored.subarray(0, -SHA256_BYTES);
    if (!equals(tools.sha256(bytes), stored.subarray(-SHA256_BYTES)) || !equals(bytes.subarray(0, MAGIC.length), MAGIC))
      throw damaged('it is damaged');
    const [version = 0, isEncrypted] = bytes.subarray(MAGIC.length, MAGIC.length + 2);
    if (version < FIRST_INDEX_VERSION || version > INDEX_VERSION)
      throw unsupportedVersion('the index of a backup', INDEX_VERSION, 'Use a later release')(version);
    // Whoever can write into the store could otherwise add a point of their own beside the encrypted ones.
    if (isEncrypted === 0 && encryptionKey !== undefined)
      throw wrongKey(
        store.name,
        'is not encrypted at this point, although a key was given. Leave the key out if you expect that',
      );
    if (isEncrypted !== 0 && encryptionKey === undefined)
      throw wrongKey(store.name, 'is encrypted, and no key was given');
    const packed = this.#decrypt(bytes.subarray(MAGIC.length + 2));
    if (packed === undefined) throw wrongKey(store.name, 'was encrypted with another key at this point');
    const plain = await tools.decompress(packed, INDEX_BYTES_MAX);
    if (plain === undefined) throw damaged('it is damaged');
    const content = decode(INDEX, plain, () => damaged('it is damaged'));
    if (content.name !== name) throw damaged('it was written under another name');
    return content;
  }

  #decrypt(sealed: Uint8Array): Uint8Array | undefined {
    const cipher = this.#cipherIfAny();
    return cipher === undefined ? sealed : cipher.decrypt(sealed);
  }

  #cipherIfAny(): Cipher | undefined {
    const { tools, encryptionKey } = this.place;
    return encryptionKey === undefined ? undefined : (this.#cipher ??= tools.cipherOf(encryptionKey, this.id.name));
  }
}

/** The earliest version whose readers overlook none of the entries. */
function versionFor({ entries }: IndexContent): number {
  const keys = [...entries.keys()];
  if (keys.some(isOfMachines)) return INDEX_VERSION;
  return keys.some(needsPatches) ? PATCHES_INDEX_VERSION : FIRST_INDEX_VERSION;
}
