import { access, constants, stat } from 'node:fs/promises';
import { createServer } from 'node:net';
import { dirname } from 'node:path';
import { FlotillaError, invalidConfig } from '@flotilla/errors/internal';
import { denoHere } from '../deno/deno.js';

/**
 * Checks that the data folder can be written, before anything is. Where it does not exist, the nearest folder above it
 * counts.
 *
 * @throws {FlotillaError} StorageFailed; InvalidConfig where a file has its name
 */
export async function checkDataFolder(folder: string): Promise<void> {
  const isFile = await stat(folder).then(
    (found) => !found.isDirectory(),
    () => false,
  );
  if (isFile) {
    throw invalidConfig('dataFolder', `must be a folder, got ${folder}, which is a file`);
  }
  try {
    await access(folder, constants.R_OK | constants.W_OK | constants.X_OK);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT' && dirname(folder) !== folder) {
      return checkDataFolder(dirname(folder));
    }
    // A parent is not a folder. Opening the storage reports which.
    if ((error as NodeJS.ErrnoException).code === 'ENOTDIR') return;
    throw diskNotReady(folder, `the data folder cannot be used: ${(error as Error).message}`, error);
  }
}

/**
 * Checks that a disk is mounted: a mount point has another device than the folder above it. Without its disk, a server
 * would begin an empty data folder in its place.
 *
 * @throws {FlotillaError} StorageFailed
 */
export async function checkMount(mount: string): Promise<void> {
  const deviceOf = async (path: string): Promise<number> =>
    await stat(path).then(
      ({ dev }) => dev,
      (error: unknown) => {
        throw diskNotReady(mount, `dataMount cannot be used: ${(error as Error).message}`, error);
      },
    );
  if (dirname(mount) === mount || (await deviceOf(mount)) !== (await deviceOf(dirname(mount)))) return;
  const reason = `${mount} is not mounted: it is on the same file system as ${dirname(mount)}`;
  throw diskNotReady(mount, reason, Object.assign(new Error(reason), { code: 'ENODEV' }));
}

function diskNotReady(path: string, message: string, cause: unknown): FlotillaError<'StorageFailed'> {
  return new FlotillaError('StorageFailed', { message, details: { operation: 'access', path }, cause });
}

/** An address to listen on, and the setting that names it. */
export interface ListenPlace {
  readonly key: 'listen' | 'http';
  readonly address: string;
  readonly host: string;
  readonly port: number;
}

/**
 * Binds an address for a moment, before the data folder is touched: its name must resolve, and this computer must have
 * it. Whether the port is free is left to the listener.
 *
 * @throws {FlotillaError} InvalidConfig
 */
export async function checkAddress({ key, address, host, port }: ListenPlace): Promise<void> {
  const error = await bindError(host, port);
  if (error === undefined || error.code === 'EADDRINUSE') return;
  throw invalidConfig(key, `cannot listen on ${address}: ${explained(error, host)}`, { cause: error });
}

/** Why an address cannot be bound; undefined if it can. */
export function bindError(host: string, port: number): Promise<NodeJS.ErrnoException | undefined> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', (error: NodeJS.ErrnoException) => {
      // Deno reports an address that the computer does not have as an invalid argument.
      const isAbsent = error.code === 'EINVAL' && denoHere() !== undefined;
      resolve(isAbsent ? Object.assign(new Error(error.message), { code: 'EADDRNOTAVAIL' }) : error);
    });
    server.listen({ host, port, exclusive: true }, () => server.close(() => resolve(undefined)));
  });
}

function explained({ code, message }: NodeJS.ErrnoException, host: string): string {
  if (code === 'EADDRNOTAVAIL') return `this computer does not have the address ${host}`;
  if (code === 'ENOTFOUND' || code === 'EAI_AGAIN') return `the name ${host} has no known address`;
  return message;
}
