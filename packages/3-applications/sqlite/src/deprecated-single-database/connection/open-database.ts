import { pathToFileURL } from 'node:url';
import { denoHere } from '@flotilla/node/internal';
import { IN_MEMORY, openNative } from '@flotilla/sqlite-engine/internal';
import { DeferredKeys } from './deferred-keys.js';
import { SqlConnection } from './sql-connection.js';
import { SqlReader } from './sql-reader.js';
import { SqlWriter } from './sql-writer.js';

/** The connection to a database, and the parts that use it. */
export interface OpenDatabase {
  readonly connection: SqlConnection;
  readonly reader: SqlReader;
  readonly writer: SqlWriter;
  readonly deferredKeys: DeferredKeys;
  /** Rolls back what is not committed. */
  close(): void;
}

/** @throws {FlotillaError} StorageFailed */
export function openDatabase(path: string): OpenDatabase {
  const shared = path === IN_MEMORY ? undefined : sharedLocationOf(path);
  const connection = new SqlConnection(path, shared ?? path);
  try {
    const [writer, deferredKeys] = [new SqlWriter(connection), new DeferredKeys(connection)];
    const reader = new SqlReader(connection, shared);
    const close = (): void => {
      reader.close();
      connection.close();
    };
    return { connection, reader, writer, deferredKeys, close };
  } catch (error) {
    connection.close();
    throw error;
  }
}

/**
 * Undefined if this runtime does not open the URI. Deno does so only with wide permissions, and must not prompt for
 * them.
 */
function sharedLocationOf(path: string): string | undefined {
  const uri = `${pathToFileURL(path).href}?cache=shared`;
  const isGranted = (name: 'read' | 'write'): boolean =>
    (denoHere()?.permission({ name, path: uri }) ?? 'granted') === 'granted';
  if (!isGranted('read') || !isGranted('write')) return undefined;
  try {
    openNative(uri).close();
    return uri;
  } catch {
    // An error of the disk comes again with the path.
    return undefined;
  }
}
