import { invalidConfig } from '@flotilla/errors/internal';
import type { Catalog } from '@flotilla/storage';

/** A value of the catalog, without bytes. One kind of state machine would misread the log of the other. */
const BYTES_MARK = 'machine-over-bytes';

/** @throws {FlotillaError} InvalidConfig if the folder's groups are not key-value stores */
export async function requireStores(catalog: Catalog): Promise<void> {
  if (!(await catalog.load()).has(BYTES_MARK)) return;
  throw invalidConfig('folder', 'it belongs to a state machine over bytes, which only its own program can read');
}

/**
 * Marks a new folder as one of a state machine over bytes.
 *
 * @throws {FlotillaError} InvalidConfig for any other folder
 */
export async function claimForBytes(catalog: Catalog): Promise<void> {
  const values = await catalog.load();
  if (values.size === 0) await catalog.save(new Map([[BYTES_MARK, new Uint8Array(0)]]));
  else if (!values.has(BYTES_MARK))
    throw invalidConfig('folder', 'it belongs to a server, a typed machine or a list of members; use an empty one');
}
