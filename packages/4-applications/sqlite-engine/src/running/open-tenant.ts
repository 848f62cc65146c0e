import { crc32c } from '@flotilla/bytes';
import { openToRead } from '@flotilla/storage-node/internal';
import { type DiskFile, readOrZeros } from '@flotilla/storage/internal';
import {
  type ChangedFile,
  CHECKSUM_BYTES,
  damagedTenant,
  lockedTenant,
  type FileShape,
  NO_FILE,
  noteChecksums,
  PAGE_BYTES,
  PageChecksums,
  readPages,
  type RunSpec,
  SMALL_PAGES_MAX,
} from '@flotilla/tenants/internal';
import { resultCodeOf } from '../connection/node-sqlite.js';
import type { TenantConnection } from '../connection/tenant-connection.js';
import { type IfLocked, ScratchConnection } from '../files/scratch-connection.js';
import { remainsAmong } from '../files/undone-rows.js';
import { clearUnusedSpace } from '../files/unused-space.js';
import { RecheckedPages } from './rechecked-pages.js';
import { hardPagesMax } from './size-limit.js';
import { withTemplate } from './tenant-template.js';

/** A WAL never begins anew, so its connection is replaced when it has this size. */
const WAL_BYTES_MAX = 4 * 1_048_576;
/** SQLite's default cache has this many pages, and the rest of a connection takes about as much as that many. */
const PAGES = { cache: 500, connection: 50 };
/** Those pages of a connection leave this much for its schema and its statements. */
const USUAL_COMPILED_BYTES = 100_000;
/** SQLite takes at least about this long to read a page and go through its rows (ms). */
const PAGE_READ_MS = 0.002;

/** A file of up to 32 MiB is copied in less time than a call that counts as slow. */
const COPIED_PAGES_MAX = 8_192;
const SQLITE_BUSY = 5;

/** A file that is in use is checked this often, and less often above 32 MiB (ms). */
const RECHECK_MS = 100;

const NO_REMAINS: ReadonlyMap<number, number> = new Map();
const SMALL_FILE = new Uint8Array(SMALL_PAGES_MAX * PAGE_BYTES);
const CHECKSUM = new Uint8Array(CHECKSUM_BYTES);
const CHECKSUM_VIEW = new DataView(CHECKSUM.buffer);

type Tenant = Pick<RunSpec, 'key' | 'paths' | 'record' | 'needsCopy'>;

/** A tenant that a leader has open. Its connection shows the content that `version` names, whatever the file has. */
export class OpenTenant implements Disposable {
  version: number;
  /** Whether a command has failed on its connection. */
  hadFailedCommand = false;
  #shape: FileShape;
  readonly #tenant: Tenant;
  readonly #scratch: ScratchConnection;
  /** While it is small. A large one has them in its second file. */
  readonly #checksums = new PageChecksums();
  readonly #rechecked = new RecheckedPages();
  /** The size of its copy of the file, if it has one. */
  readonly #copiedBytes: number;
  /** The file from which a new tenant has begun, until its first change is taken. */
  #template: Uint8Array | undefined;
  #mustReopen = false;
  #hasCache = true;
  #checkedAt: number;
  readonly #hardPagesMax: number;

  /** @throws {FlotillaError} StorageCorrupt, StorageFailed, StorageFull */
  constructor(
    { key, paths, record, needsCopy }: Tenant,
    link: string,
    pagesMax: number,
    nowMs: number,
    template?: Uint8Array,
  ) {
    this.#template = template;
    this.#checkedAt = nowMs;
    this.#tenant = { key, paths, record, needsCopy };
    this.version = record?.version ?? 0;
    this.#shape = record ?? NO_FILE;
    if (record !== undefined) this.#checkFile();
    this.#hardPagesMax = hardPagesMax(this.#shape.pages, pagesMax);
    // The check has just read the file.
    const copy = template ?? (needsCopy === true ? SMALL_FILE.subarray(0, this.#shape.pages * PAGE_BYTES) : undefined);
    const source = copy ?? (record && paths.file);
    const open = (ifLocked: IfLocked): ScratchConnection =>
      new ScratchConnection(source, link, this.#hardPagesMax, ifLocked);
    this.#copiedBytes = copy?.length ?? 0;
    try {
      this.#scratch = open(this.mayBeCopied ? 'fail' : 'wait');
    } catch (error) {
      if (resultCodeOf((error as Error).cause) !== SQLITE_BUSY) throw error;
      if (!this.mayBeCopied) throw lockedTenant(paths.file);
      this.#scratch = open('copy');
      this.#copiedBytes = this.#shape.pages * PAGE_BYTES;
    }
  }

  /** Whether another thread can do without its file, while the thread that has locked it runs a slow call. */
  get mayBeCopied(): boolean {
    return this.#shape.pages <= COPIED_PAGES_MAX;
  }

  limitGrowth(pages: number): void {
    this.#scratch.limitSize(Math.min(this.#hardPagesMax, this.#shape.pages + pages));
  }

  get connection(): TenantConnection {
    return this.#scratch.connection;
  }

  /** About as much memory as it may come to take, in pages. */
  get weight(): number {
    return PAGES.connection + (this.#hasCache ? Math.min(this.#shape.pages, PAGES.cache) : 0);
  }

  /** What its schema and its statements take beyond `weight`. */
  get compiledBytes(): number {
    return Math.max(0, this.connection.compiledBytes - USUAL_COMPILED_BYTES);
  }

  dropCache(): void {
    this.connection.ownScript('PRAGMA shrink_memory');
    this.#hasCache = false;
  }

  /**
   * What it may take on the disk beside the tenant's file. In exclusive mode, SQLite keeps the journal with which it
   * has undone a command until the connection closes. That journal can have the size of the file.
   */
  get diskBytes(): number {
    return this.#scratch.walBytes + this.#copiedBytes + (this.hadFailedCommand ? this.#shape.pages * PAGE_BYTES : 0);
  }

  get isSpent(): boolean {
    const { failure, hasTooManyStatements } = this.connection;
    if (failure !== undefined || hasTooManyStatements) return true;
    return this.version === 0 || this.#mustReopen || this.#scratch.walBytes > WAL_BYTES_MAX;
  }

  /**
   * What it has committed since the last change, beside the file, which must have all earlier ones. Call `adopt` once
   * that is encoded.
   */
  takeChange(): (ChangedFile & Disposable) | undefined {
    const own = this.#scratch.takeCommitted();
    const committed = this.#template === undefined ? own : withTemplate(this.#template, own);
    this.#template = undefined;
    if (committed === undefined) return undefined;
    const { paths } = this.#tenant;
    const before = this.#shape;
    const file = before.pages === 0 ? undefined : openToRead(paths.file);
    const second = before.pages > SMALL_PAGES_MAX ? openToRead(paths.checksums) : undefined;
    let remains = this.connection.hasUndoneWrites ? undefined : NO_REMAINS;
    this.connection.hasUndoneWrites = false;
    const changed: ChangedFile & Disposable = {
      ...committed,
      before,
      readWritten: (at, target) => {
        remains ??= remainsAmong({ ...changed, ...committed });
        // Its cache still has what is cleared here, and could write it again.
        this.#mustReopen ||= remains.size > 0;
        committed.readWritten(at, target);
        target.fill(0, remains.get(at) ?? PAGE_BYTES);
        clearUnusedSpace(target, committed.written[at] as number);
      },
      readOld: (page, target) => void readPages(file, page, target),
      checksumOf: (page) => (before.pages > SMALL_PAGES_MAX ? checksumIn(second, page) : this.#checksums.get(page)),
      changed: (page, checksum) => page <= SMALL_PAGES_MAX && this.#checksums.set(page, checksum),
      damaged: (page) => this.#damaged(`the checksum of page ${page} is wrong`),
      [Symbol.dispose]() {
        file?.[Symbol.dispose]();
        second?.[Symbol.dispose]();
      },
    };
    return changed;
  }

  adopt(version: number, shape: FileShape): void {
    this.#mustReopen ||= this.#shape.pages > SMALL_PAGES_MAX && shape.pages <= SMALL_PAGES_MAX;
    this.version = version;
    this.#shape = shape;
  }

  [Symbol.dispose](): void {
    this.#scratch[Symbol.dispose]();
  }

  /** SQLite may read a page long after the opening. @throws {FlotillaError} StorageCorrupt */
  checkBeforeRun(nowMs: number): void {
    this.#hasCache = true;
    if (this.#tenant.needsCopy === true) return;
    // A large file repeats the check of its opening too, which it would otherwise miss by staying open.
    const pauseMs = RECHECK_MS * Math.max(1, this.#shape.pages / COPIED_PAGES_MAX);
    if (this.version === 0 || nowMs - this.#checkedAt < pauseMs) return;
    this.#checkFile();
    this.#checkedAt = nowMs;
  }

  /**
   * Checks the file whole if a command has run for long enough to read it all. Only the pages that it changes are
   * checked otherwise, and what it has made of a damaged one, such as an index, would reach all copies.
   *
   * @throws {FlotillaError} StorageCorrupt
   */
  checkAfterRun(runMs: number): void {
    const { pages, sum } = this.#shape;
    if (pages <= SMALL_PAGES_MAX || runMs < Math.max(1, pages * PAGE_READ_MS)) return;
    using file = openToRead(this.#tenant.paths.file);
    if (checksumsOf(file, pages).sum(pages) !== sum) throw this.#damaged('its checksum is wrong');
  }

  /**
   * A small file is checked whole. Of a large one, the second file is, and the first page, which says that SQLite must
   * use a WAL.
   */
  #checkFile(): void {
    const [{ paths }, { pages, sum }] = [this.#tenant, this.#shape];
    using file = openToRead(paths.file);
    if (file?.size !== pages * PAGE_BYTES)
      throw this.#damaged(file === undefined ? 'it is missing' : 'its size is wrong');
    const bytes = readPages(file, 1, SMALL_FILE.subarray(0, (pages > SMALL_PAGES_MAX ? 1 : pages) * PAGE_BYTES));
    if (pages > SMALL_PAGES_MAX) {
      using second = openToRead(paths.checksums);
      const stored = new PageChecksums();
      readPages(second, 1, stored.bytes(pages));
      if (crc32c(bytes) === stored.get(1) && stored.sum(pages) === sum) return;
    } else {
      this.#rechecked.note(this.#checksums, bytes);
      if (this.#checksums.sum(pages) === sum) return;
    }
    throw this.#damaged('its checksum is wrong');
  }

  #damaged(reason: string): Error {
    return damagedTenant(this.#tenant.key, this.#tenant.paths.file, reason);
  }
}

/** Reads a file whole. */
export function checksumsOf(file: DiskFile | undefined, pages: number): PageChecksums {
  const checksums = new PageChecksums();
  for (let page = 1; page <= pages; page += SMALL_PAGES_MAX) {
    const bytes = SMALL_FILE.subarray(0, Math.min(SMALL_PAGES_MAX, pages + 1 - page) * PAGE_BYTES);
    noteChecksums(checksums, { page, bytes: readPages(file, page, bytes) });
  }
  return checksums;
}

function checksumIn(file: DiskFile | undefined, page: number): number {
  readOrZeros(file, (page - 1) * CHECKSUM_BYTES, CHECKSUM);
  return CHECKSUM_VIEW.getUint32(0, true);
}
