import { badArgument, limitExceeded } from '@flotilla/errors/internal';

/** The most bytes that one read holds in memory. */
const OBJECT_BYTES_MAX = 1_073_741_824;
/** The most entries in one folder of a store. */
const ENTRIES_MAX = 1_000_000;

/** Whether a name stays within its folder, on a disk and in a URL. */
export function isPlainName(name: string): boolean {
  return !/^\.{0,2}$|[/\\\p{Cc}]/u.test(name);
}

/** The names in a path of a store. @throws {FlotillaError} InvalidArgument if the path could leave the store */
export function partsOf(path: string): string[] {
  const parts = path === '' ? [] : path.split('/');
  if (!parts.every(isPlainName)) throw badArgument('path', 'stay within the backups', path);
  return parts;
}

/** @throws {FlotillaError} LimitExceeded */
export function checkObjectSize(name: string, size: number): void {
  if (size <= OBJECT_BYTES_MAX) return;
  const message = `${name} has more than ${OBJECT_BYTES_MAX} bytes, so it is not an object of a backup`;
  throw limitExceeded('backup object', OBJECT_BYTES_MAX, size, message);
}

/** @throws {FlotillaError} LimitExceeded */
export function checkEntryCount(name: string, count: number): void {
  if (count <= ENTRIES_MAX) return;
  const message = `${name} has more than ${ENTRIES_MAX} entries. Give the backups a folder or a prefix of their own`;
  throw limitExceeded('entries of a backup folder', ENTRIES_MAX, count, message);
}
