import { isFlotillaError } from '@flotilla/errors';
import { upkeepKeyspace } from '@flotilla/protocol/internal';
import type { DirectoryCopies } from './directory-copies.js';
import { type KeyRecord, type RecordAccess, type RecordName, StoredRecord } from './stored-record.js';

/** The record of one `Idempotency-Key` in its home, a group that the request needs anyway, together with its copy. */
export class KeyRecords {
  readonly #home: number;
  readonly #original: StoredRecord;
  readonly #copies: DirectoryCopies;
  readonly #name: RecordName;

  constructor(access: RecordAccess, copies: DirectoryCopies, name: RecordName, home: number) {
    this.#home = home;
    this.#original = new StoredRecord(access, upkeepKeyspace(home), name);
    this.#copies = copies;
    this.#name = name;
  }

  async read(): Promise<KeyRecord | undefined> {
    const [original, copy] = await Promise.all([
      this.#original.read(),
      this.#copies.use(this.#name, (each) => each.read()),
    ]);
    return original ?? this.#ifBinding(copy);
  }

  /** Resolves to the record of another server, if that was first. */
  async create(record: KeyRecord): Promise<KeyRecord | undefined> {
    const other = this.#ifBinding(await this.#copies.use(this.#name, (copy) => copy.create(record)));
    try {
      return other ?? (await this.#original.create(record));
    } catch (error) {
      if (isFlotillaError(error, 'QuotaExceeded')) await this.#copies.use(this.#name, (copy) => copy.delete());
      throw error;
    }
  }

  /** Never rejects: the request is done, so its answer is sent even if it cannot be kept. */
  async replace(record: KeyRecord): Promise<void> {
    await Promise.allSettled([
      this.#original.replace(record),
      this.#copies.use(this.#name, (copy) => copy.replace(record)),
    ]);
  }

  /** Never rejects: a record that stays makes no repeat unsafe, and expires. */
  async delete(): Promise<void> {
    await Promise.allSettled([this.#original.delete(), this.#copies.use(this.#name, (copy) => copy.delete())]);
  }

  /** A copy may have missed the end of its request, so only the home says whether one runs there. */
  #ifBinding(copy: KeyRecord | undefined): KeyRecord | undefined {
    return copy?.home === this.#home ? undefined : copy;
  }
}
