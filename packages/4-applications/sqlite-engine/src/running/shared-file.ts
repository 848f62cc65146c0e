// Opening a file costs SQLite several times as much as a small command. So a small tenant that is seldom used is not
// opened: its checked bytes are copied into a scratch file whose connection stays open. To SQLite that is a commit of
// another process, which it notices by the change counter (sqlite.org/fileformat2.html, section 1.3.8). It keeps its
// parsed schema and its statements if the pages of the schema are the same as before.
//
// Nothing of one tenant may reach the next. The file is overwritten whole, the counters of the connection are reset,
// and `SharedConnection` refuses whatever else it would keep.
import { Buffer } from 'node:buffer';
import { invariant } from '@flotilla/errors';
import { onDisk, openToRead, openToWrite, removeFile } from '@flotilla/storage-node/internal';
import type { DiskFile } from '@flotilla/storage/internal';
import {
  type ChangedFile,
  damagedTenant,
  type FileShape,
  NO_FILE,
  noteChecksums,
  PAGE_BYTES,
  PageChecksums,
  readPages,
  type RunSpec,
  SMALL_PAGES_MAX,
} from '@flotilla/tenants/internal';
import { openNative } from '../connection/node-sqlite.js';
import { SharedConnection } from '../connection/shared-connection.js';
import { schemaPagesOf } from '../files/schema-pages.js';
import { FILE_HEADER_BYTES } from '../files/tree-pages.js';
import { remainsAmong } from '../files/undone-rows.js';
import { clearUnusedSpace } from '../files/unused-space.js';

const SETUP = `PRAGMA page_size = ${PAGE_BYTES}; PRAGMA synchronous = OFF; PRAGMA journal_mode = MEMORY;
  PRAGMA secure_delete = ON; PRAGMA foreign_keys = ON; CREATE TEMP TABLE flotilla_reset (id INTEGER PRIMARY KEY)`;
/** The offsets of the fields of a file's header. */
const AT = {
  journal: 18,
  reserved: 20,
  counter: 24,
  pages: 28,
  freePages: 36,
  cookie: 40,
  vacuum: 52,
  encoding: 56,
  validFor: 92,
};
const [ROLLBACK_JOURNAL, UTF_8] = [0x0101, 1];
const NO_REMAINS: ReadonlyMap<number, number> = new Map();

type Tenant = Pick<RunSpec, 'key' | 'paths'>;

/** A scratch file on which small tenants run, one after the other. */
export class SharedFile implements Disposable {
  readonly connection: SharedConnection;
  /** For how many of the last tenants SQLite had to parse the schema. */
  parsesInRow = 0;
  readonly #file: DiskFile;
  readonly #checksums = new PageChecksums();
  /** The present tenant as it was, and the one before it. One more byte shows a file that is too long. */
  #old = Buffer.alloc(SMALL_PAGES_MAX * PAGE_BYTES + 1);
  #earlier = Buffer.alloc(SMALL_PAGES_MAX * PAGE_BYTES + 1);
  readonly #new = Buffer.alloc(SMALL_PAGES_MAX * PAGE_BYTES);
  readonly #header = Buffer.alloc(FILE_HEADER_BYTES);
  #shape: FileShape = NO_FILE;
  #tenant: Tenant | undefined;
  /** Those from which SQLite has read the schema that it holds. Undefined if it must read the next one anew. */
  #schemaPages: readonly number[] | undefined;
  /** The size of the scratch file, and its change counter. */
  #pages = 0;
  #counter = 0;
  #pagesMax = 0;
  #dataVersion: bigint | undefined;
  #mayHaveCounters = true;
  /**
   * A statement that has not ended. It keeps the lock on the file during a run, which saves each statement taking it.
   */
  #reading: Generator<unknown[], void, undefined> | undefined;

  /** @param path A free one on the disk of the tenants @throws {FlotillaError} StorageFailed, StorageFull */
  constructor(path: string) {
    this.#file = openToWrite(path);
    let connection: SharedConnection | undefined;
    try {
      connection = this.connection = new SharedConnection(
        path,
        onDisk('open', path, () => openNative(path)),
      );
      connection.ownScript(SETUP);
    } catch (error) {
      connection?.close();
      this.#file[Symbol.dispose]();
      throw error;
    } finally {
      removeFile(path);
    }
  }

  get isSpent(): boolean {
    const { hasTooManyStatements, failure } = this.connection;
    return hasTooManyStatements || this.#pages > SMALL_PAGES_MAX || failure !== undefined;
  }

  /**
   * Checks a tenant's file whole, and shows it to SQLite. Returns false if the tenant needs a connection of its own.
   *
   * @throws {FlotillaError} StorageCorrupt, StorageFailed, StorageFull
   */
  load({ key, paths, kind }: Tenant & Pick<RunSpec, 'kind'>, shape: FileShape, pagesMax: number): boolean {
    const { connection } = this;
    invariant(!connection.native.isTransaction && !this.isSpent, 'a tenant is loaded between the runs of others');
    this.#reading?.return();
    [this.#old, this.#earlier, this.#tenant, this.#shape] = [this.#earlier, this.#old, { key, paths }, shape];
    const bytes = this.#read(paths.file, shape);
    const earlierPages = this.#schemaPages;
    this.#schemaPages = undefined;
    if (bytes[AT.reserved] !== 0 || bytes.readUInt32BE(AT.vacuum) !== 0 || bytes.readUInt32BE(AT.encoding) !== UTF_8)
      return false;
    this.#write(bytes);
    const isSameSchema = earlierPages?.every((page) => page <= shape.pages && this.#isAsEarlier(page)) === true;
    this.parsesInRow = isSameSchema ? 0 : this.parsesInRow + 1;
    if (!isSameSchema) {
      connection.setWritableSchema(false);
      if (!connection.mayServeSchema()) return false;
    }
    this.#schemaPages = isSameSchema ? earlierPages : schemaPagesOf(bytes);
    if (pagesMax !== this.#pagesMax) connection.ownScript(`PRAGMA max_page_count = ${(this.#pagesMax = pagesMax)}`);
    // `changes()` and `last_insert_rowid()` would tell of the last command.
    if (this.#mayHaveCounters) connection.own('REPLACE INTO flotilla_reset VALUES (0)');
    this.#mayHaveCounters = kind === 'commands';
    this.#reading = connection.ownArrays('PRAGMA data_version');
    const [version] = this.#reading.next().value as [bigint];
    invariant(version !== this.#dataVersion, 'SQLite has dropped the pages of the last tenant');
    this.#dataVersion = version;
    connection.hasUndoneWrites = false;
    return true;
  }

  #read(path: string, { pages, sum }: FileShape): Buffer {
    using file = openToRead(path);
    if (file === undefined) throw this.#damaged('it is missing');
    if (file.read(0, this.#old.subarray(0, pages * PAGE_BYTES + 1)) !== pages * PAGE_BYTES)
      throw this.#damaged('its size is wrong');
    const bytes = this.#old.subarray(0, pages * PAGE_BYTES);
    noteChecksums(this.#checksums, { page: 1, bytes });
    if (this.#checksums.sum(pages) !== sum) throw this.#damaged('its checksum is wrong');
    return bytes;
  }

  /** Writes a tenant as a file without a WAL, whose counter differs from any that SQLite has seen. */
  #write(bytes: Buffer): void {
    const { pages } = this.#shape;
    bytes.copy(this.#header, 0, 0, FILE_HEADER_BYTES);
    bytes.writeUInt16BE(ROLLBACK_JOURNAL, AT.journal);
    this.#counter = (this.#counter + 1) >>> 0;
    for (const at of [AT.counter, AT.validFor]) bytes.writeUInt32BE(this.#counter, at);
    bytes.writeUInt32BE(pages, AT.pages);
    if (this.#pages > pages) this.#file.resize(bytes.length);
    this.#pages = pages;
    this.#file.write(0, bytes);
    this.#header.copy(bytes);
  }

  #isAsEarlier(page: number): boolean {
    const isSame = (from: number, to: number): boolean => this.#old.compare(this.#earlier, from, to, from, to) === 0;
    return page === 1
      ? isSame(AT.cookie, AT.validFor) && isSame(FILE_HEADER_BYTES, PAGE_BYTES)
      : isSame((page - 1) * PAGE_BYTES, page * PAGE_BYTES);
  }

  /** What has been committed since `load`. Call it after each run of commands. It is valid until the next `load`. */
  takeChange(): (ChangedFile & Disposable) | undefined {
    invariant(this.connection.failure === undefined, 'no change is taken from a connection that has failed');
    const [old, fresh, before] = [this.#old, this.#new, this.#shape];
    this.#file.read(0, fresh.subarray(0, before.pages * PAGE_BYTES));
    if (fresh.readUInt32BE(AT.counter) === this.#counter) return undefined;
    this.#counter = fresh.readUInt32BE(AT.counter);
    const pages = (this.#pages = fresh.readUInt32BE(AT.pages));
    old.copy(fresh, AT.journal, AT.journal, AT.journal + 2);
    old.copy(fresh, AT.counter, AT.counter, AT.counter + 4);
    old.copy(fresh, AT.validFor, AT.validFor, FILE_HEADER_BYTES);
    const written: number[] = [];
    for (let page = 1, at = 0; page <= pages; page++, at += PAGE_BYTES)
      if (page > before.pages || old.compare(fresh, at, at + PAGE_BYTES, at, at + PAGE_BYTES) !== 0) written.push(page);
    // Without a WAL, also a whole transaction that was undone may leave rows in free pages.
    let remains = this.connection.hasUndoneWrites || fresh.readUInt32BE(AT.freePages) > 0 ? undefined : NO_REMAINS;
    const pageOf = (bytes: Buffer, page: number): Buffer => bytes.subarray((page - 1) * PAGE_BYTES, page * PAGE_BYTES);
    const readWritten = (at: number, target: Uint8Array): void => {
      const page = written[at] as number;
      if (page <= before.pages) target.set(pageOf(fresh, page));
      else readPages(this.#file, page, target);
    };
    const changed: ChangedFile & Disposable = {
      before,
      pages,
      written,
      readWritten: (at, target) => {
        remains ??= remainsAmong({ ...changed, readWritten });
        readWritten(at, target);
        target.fill(0, remains.get(at) ?? PAGE_BYTES);
        clearUnusedSpace(target, written[at] as number);
      },
      readOld: (page, target) => (page <= before.pages ? target.set(pageOf(old, page)) : void target.fill(0)),
      checksumOf: (page) => this.#checksums.get(page),
      changed: () => undefined,
      damaged: (page) => this.#damaged(`the checksum of page ${page} is wrong`),
      [Symbol.dispose]: () => undefined,
    };
    return changed;
  }

  [Symbol.dispose](): void {
    this.#reading?.return();
    this.connection.close();
    this.#file[Symbol.dispose]();
  }

  #damaged(reason: string): Error {
    return damagedTenant(this.#tenant?.key ?? '', this.#tenant?.paths.file ?? '', reason);
  }
}
