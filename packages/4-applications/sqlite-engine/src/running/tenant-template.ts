// A new tenant begins as a copy of a database that has run the migrations, so its creation does not get slower with
// each deploy. Each tenant must get its own times and random values, so the template ends before the first migration
// that reads the clock or draws a number. The tenant runs the rest itself.
import { PAGE_BYTES } from '@flotilla/tenants/internal';
import { ScratchConnection } from '../files/scratch-connection.js';
import type { Committed } from '../files/wal-frames.js';
import type { TenantMigrations } from './tenant-migrations.js';

/** Each thread keeps its template in memory, so it also ends before it outgrows 8 MiB. */
const PAGES_MAX = 2_048;

/** They read the clock if an argument says so, and may be part of an index (sqlite.org/lang_datefunc.html). */
const DATE_FUNCTIONS = ['date', 'time', 'datetime', 'julianday', 'unixepoch', 'strftime', 'timediff'];
/** SQLite calls the last three for the keywords of the same names. */
const VARYING_FUNCTIONS = ['random', 'randomblob', 'current_date', 'current_time', 'current_timestamp'];

/** The pages of a change, without its place in a WAL. */
export type WrittenPages = Omit<Committed, 'end'>;

/**
 * The file of a database that has run all first migrations whose result is the same for each tenant.
 *
 * @param link A free path for a `ScratchConnection`
 * @throws {FlotillaError} StorageFailed, StorageFull
 */
export function makeTemplate(migrations: TenantMigrations, link: string): Uint8Array {
  using scratch = new ScratchConnection(undefined, link, PAGES_MAX);
  const { connection } = scratch;
  for (const name of [...DATE_FUNCTIONS, ...VARYING_FUNCTIONS]) {
    connection.native.function(name, { varargs: true, deterministic: DATE_FUNCTIONS.includes(name) }, () => {
      throw new Error(`${name} may differ between tenants`);
    });
  }
  const pages: Uint8Array[] = [];
  // A migration that fails leaves the connection useless, so the pages are taken after each one.
  migrations.runUntilFailure(connection, () => {
    const change = scratch.takeCommitted() as Committed;
    pages.length = change.pages;
    for (const [at, page] of change.written.entries())
      change.readWritten(at, (pages[page - 1] ??= new Uint8Array(PAGE_BYTES)));
  });
  const file = new Uint8Array(pages.length * PAGE_BYTES);
  pages.forEach((page, at) => file.set(page, at * PAGE_BYTES));
  return file;
}

/** The first change of a tenant has all its pages: those that it has committed, and the others from its template. */
export function withTemplate(template: Uint8Array, own: WrittenPages | undefined): WrittenPages {
  const pages = own?.pages ?? template.length / PAGE_BYTES;
  const places = new Map(Array.from(own?.written ?? [], (page, at) => [page, at]));
  return {
    pages,
    written: Float64Array.from({ length: pages }, (_, at) => at + 1),
    readWritten(at, target) {
      const place = places.get(at + 1);
      if (place === undefined) target.fill(0).set(pageIn(template, at + 1));
      else own?.readWritten(place, target);
    },
  };
}

/** Empty beyond the end of the file. */
function pageIn(file: Uint8Array, page: number): Uint8Array {
  return file.subarray((page - 1) * PAGE_BYTES, page * PAGE_BYTES);
}
