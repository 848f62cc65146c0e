import { concat, equals } from '@flotilla/bytes';
import { unexpectedResponse } from '@flotilla/errors/internal';
import { damagedObject } from '../format/backup-errors.js';
import { PACK, type PackEntry, packKey } from '../format/entries.js';
import { IndexEntries } from '../store/index-entries.js';
import type { ListedIndex, Series } from '../store/series.js';
import { KnownDigests } from './pair-digests.js';

/** What the writer knows of the series that it adds to. After a failed run it must be read again. */
export class OpenSeries {
  readonly series: Series;
  readonly entries: IndexEntries;
  /** How many packs it has, and how many of the first ones were read back. */
  packs = 0;
  checkedPacks = 0;
  /**
   * By group: a revision and number of splits at which all its content is stored. It is not part of an index, since a
   * repair or a copy of the disks can give a revision another content. Both restart the writer.
   */
  readonly wholeGroups: Map<number, string> = new Map();
  readonly digests: KnownDigests = new KnownDigests();

  constructor(series: Series, entries: IndexEntries = new IndexEntries()) {
    this.series = series;
    this.entries = entries;
  }

  /** @throws {FlotillaError} as `Series.readIndex` does */
  static async read(series: Series, index: string, signal: AbortSignal): Promise<OpenSeries> {
    const { entries, newest } = await IndexEntries.read(series, index, signal);
    return Object.assign(new OpenSeries(series, entries), { packs: newest.packs, checkedPacks: newest.checkedPacks });
  }

  /** @throws {FlotillaError} StorageCorrupt if the store has lost an object that the next point may need */
  async checkListing(indexes: readonly ListedIndex[], signal: AbortSignal): Promise<void> {
    const { series } = this;
    const lost = this.entries.indexes.find((needed) => !indexes.some(({ name }) => name === needed));
    if (lost !== undefined) throw damagedObject(series.place.store.name, series.indexPath(lost), 'it is missing');
    const sizes = new Map((await series.listPacks(signal)).map(({ name, size }) => [name, size]));
    for (let number = 0; number < this.packs; number++) {
      const { name, size } = this.pack(number);
      if (sizes.get(name) !== size) throw this.#damaged(name, sizes.has(name));
    }
  }

  /** Reads back the first pack that was never read. @throws {FlotillaError} StorageCorrupt */
  async checkNextPack(signal: AbortSignal): Promise<void> {
    await this.checkPack(this.checkedPacks, signal);
    this.checkedPacks++;
  }

  /** Reads a pack in ranges, as a restore does. @throws {FlotillaError} StorageCorrupt, UnexpectedResponse */
  async checkPack(number: number, signal: AbortSignal): Promise<void> {
    const { store, tools } = this.series.place;
    const { name, size, sha256 } = this.pack(number);
    const [path, half] = [this.series.packPath(name), Math.ceil(size / 2)];
    const ranges = [
      { offset: 0, length: half },
      { offset: half, length: size - half },
    ].filter(({ length }) => length > 0);
    const parts = await Promise.all(ranges.map((range) => store.get(path, signal, range)));
    if (equals(tools.sha256(concat(parts.filter((part) => part !== undefined))), sha256)) return;
    const whole = await store.get(path, signal);
    if (whole === undefined || !equals(tools.sha256(whole), sha256)) throw this.#damaged(name, whole !== undefined);
    throw unexpectedResponse(
      store.name,
      `${store.name} returns wrong bytes for a range of ${path}, so no restore would work`,
    );
  }

  pack(number: number): PackEntry {
    return this.entries.get(packKey(number), PACK) as PackEntry;
  }

  #damaged(pack: string, exists: boolean): Error {
    const { series } = this;
    return damagedObject(series.place.store.name, series.packPath(pack), exists ? 'it is damaged' : 'it is missing');
  }
}
