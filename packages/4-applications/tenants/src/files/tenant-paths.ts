import { toHex, utf8Encode } from '@flotilla/bytes/internal';
import { DEFAULT_MACHINE, partsOfQualifiedKey } from '@flotilla/protocol/internal';
import { vshardOfKey } from '@flotilla/routing';
import { headOfTenant, isPlainKey, NO_KEY } from '../format/tenant-record.js';

/** The files of one tenant. */
export interface TenantPaths {
  readonly folder: string;
  readonly file: string;
  /** Only a large tenant has it. See `SMALL_PAGES_MAX`. */
  readonly checksums: string;
}

/** @param tenants The folder of all tenants of a group */
export function pathsOf(tenants: string, qualified: string): TenantPaths {
  const { database, key } = partsOfQualifiedKey(qualified);
  const isPlain = isPlainKey(key);
  // Only the part of a head in braces counts for its vShard.
  const vshard = vshardOfKey(isPlain ? key : headOfTenant(qualified));
  const folder = `${tenants}/${database === DEFAULT_MACHINE ? '' : `${fileNameOf(database)}.`}${vshard}`;
  const stem = `${folder}/${isPlain ? key : fileNameOf(key)}`;
  return { folder, file: `${stem}.sqlite`, checksums: `${stem}.sums` };
}

/** No two keys get names that a file system could take for the same, and no name has a dot or a slash. */
export function fileNameOf(key: string): string {
  if (key === NO_KEY) return '_';
  return key.replaceAll(/[^a-z0-9-]/gu, (other) => toHex(utf8Encode(other)).replaceAll(/../g, '_$&'));
}

/** The reverse of `fileNameOf`. */
export function keyOfFileName(name: string): string {
  return name === '_' ? NO_KEY : decodeURIComponent(name.replaceAll('_', '%'));
}
