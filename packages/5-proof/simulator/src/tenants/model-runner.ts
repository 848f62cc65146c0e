import { crc32c } from '@flotilla/bytes';
import { decodeValue, returned } from '@flotilla/machine-format/internal';
import { delay, type Runtime } from '@flotilla/runtime';
import { Prng } from '@flotilla/runtime/virtual';
import { readOrZeros, type TenantDisk } from '@flotilla/storage/internal';
import {
  ChangeEncoder,
  damagedTenant,
  NO_FILE,
  noteChecksums,
  PAGE_BYTES,
  PageChecksums,
  type Run,
  type RunSpec,
  SMALL_PAGES_MAX,
  type TenantCode,
  type TenantRunner,
} from '@flotilla/tenants/internal';

/** The argument of the command `write`. */
export interface ModelWrite {
  /** Above 0. The first page lists those of all commands. */
  readonly id: number;
  /** The new size of the file, and how many of its other pages change. */
  readonly pages: number;
  readonly changedPages: number;
}

/** With such small chunks, a change of a few pages is a large one. */
const CHUNKS = { bytes: PAGE_BYTES, pages: 3 };
/** A run takes time, as in a thread, so that anything can happen meanwhile (ms). */
const RUN_MS = 1;

/** Stands in for SQLite. The command `write` changes some pages, and the query `ids` lists the commands. */
export class ModelRunner implements TenantRunner {
  readonly code: TenantCode = {
    commands: ['write'],
    queries: ['ids'],
    release: { id: 1, schema: 1, migrations: [], functions: [] },
  };
  readonly blocks: boolean = false;
  readonly #disk: TenantDisk;
  readonly #runtime: Runtime;
  readonly #sawWrongFile: (key: string) => void;

  /** @param sawWrongFile Hears that it was given a file that differs from its record */
  constructor(disk: TenantDisk, runtime: Runtime, sawWrongFile: (key: string) => void) {
    this.#disk = disk;
    this.#runtime = runtime;
    this.#sawWrongFile = sawWrongFile;
  }

  async run({ kind, key, paths, record, requests }: RunSpec): Promise<Run> {
    const before = record ?? NO_FILE;
    const old = readOrZeros(this.#disk.open(paths.file), 0, new Uint8Array(before.pages * PAGE_BYTES));
    const checksums = new PageChecksums();
    noteChecksums(checksums, { page: 1, bytes: old });
    if (checksums.sum(before.pages) !== before.sum) {
      this.#sawWrongFile(key);
      throw damagedTenant(key, paths.file, 'its checksum is wrong');
    }
    let file = old;
    const outcomes = requests.map(({ calls }) =>
      calls.map(({ args }) => {
        if (kind === 'commands') file = written(file, (decodeValue(args) as [ModelWrite])[0]);
        return returned(kind === 'commands' ? idsIn(file).length : idsIn(file));
      }),
    );
    await delay(this.#runtime, RUN_MS);
    const pageOf = (bytes: Uint8Array, page: number): Uint8Array =>
      bytes.subarray((page - 1) * PAGE_BYTES, page * PAGE_BYTES);
    const pages = file.length / PAGE_BYTES;
    const all = Array.from({ length: pages }, (_, at) => at + 1);
    const changed = all.filter((page) => page > before.pages || crc32c(pageOf(file, page)) !== checksums.get(page));
    const encoder = new ChangeEncoder(
      {
        before,
        pages,
        written: changed,
        readWritten: (at, target) => target.set(pageOf(file, changed[at] as number)),
        readOld: (page, target) => target.set(pageOf(old, page)),
        checksumOf: (page) => checksums.get(page),
        changed: () => undefined,
        damaged: () => new Error('the file was checked'),
      },
      // A file that grows much at once is only there to be large.
      pages > before.pages + 100 ? undefined : CHUNKS,
    );
    const first = kind === 'commands' ? encoder.next() : undefined;
    return {
      outcomes,
      first,
      writtenPages: changed.length,
      nextChunk: async () => encoder.next(),
      [Symbol.dispose]: () => undefined,
    };
  }

  load(): Promise<Run> {
    return Promise.reject(new Error('the model loads no files'));
  }

  release(): void {
    // It keeps no file open.
  }
}

/** The commands that a file has had, in their order. */
export function idsIn(file: Uint8Array): number[] {
  const ids = new Uint16Array(file.buffer, file.byteOffset, Math.min(file.length, PAGE_BYTES) / 2);
  return [...ids.subarray(0, Math.max(0, ids.indexOf(0)))];
}

/** Each changed page gets new bytes in several sectors, and keeps others. */
function written(old: Uint8Array, { id, pages, changedPages }: ModelWrite): Uint8Array<ArrayBuffer> {
  const prng = new Prng(id);
  const file = new Uint8Array(pages * PAGE_BYTES);
  // A snapshot leaves out zeros, and would read the whole of a large file in one step.
  if (pages > SMALL_PAGES_MAX) file.fill(1, PAGE_BYTES);
  file.set(old.subarray(0, file.length));
  new Uint16Array(file.buffer)[idsIn(old).length] = id;
  const others = prng.shuffled(Array.from({ length: pages - 1 }, (_, at) => at + 1)).slice(0, changedPages);
  for (const page of others)
    for (let run = 0; run < 3; run++) file.set(prng.bytes(200), page * PAGE_BYTES + prng.integer(0, PAGE_BYTES - 200));
  return file;
}
