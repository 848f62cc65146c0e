import { link, rename, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { type FlotillaError, invalidArgument } from '@flotilla/errors/internal';
import { readPemFile } from '@flotilla/node/internal';
import { makeFolders, openFile } from '@flotilla/storage-node/internal';

/** Files of an authority's folder. */
export const AUTHORITY_FILES = { cert: 'ca.pem', key: 'ca.key' } as const;
/** Files of the folder of a node or a client: what `--tls-ca`, `--tls-cert` and `--tls-key` take. */
export const LEAF_FILES = { ca: 'ca.pem', cert: 'cert.pem', key: 'key.pem' } as const;

export interface CertificateFile {
  readonly path: string;
  readonly text: string;
  /** `secret`: readable by its owner alone. */
  readonly access: 'secret' | 'public';
}

const MODE = { secret: 0o600, public: 0o644 } as const;

/**
 * Writes the files and creates their folders. Without `overwrite`, nothing is written if one of them exists with other
 * contents, and no file is replaced even if another process creates it meanwhile.
 *
 * @throws {FlotillaError} InvalidArgument if a file exists or a folder is not writable
 */
export async function writeFiles(files: readonly CertificateFile[], overwrite: 'overwrite' | 'keep'): Promise<void> {
  const wanted: CertificateFile[] = [];
  for (const file of files) {
    const present = await readPemFile(file.path).catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return undefined;
      throw failed(`${file.path} cannot be read`, error);
    });
    if (present === file.text) continue;
    if (present !== undefined && overwrite === 'keep') throw exists(file.path);
    wanted.push(file);
  }
  const placed: string[] = [];
  try {
    for (const file of wanted) {
      await place(file, overwrite);
      placed.push(file.path);
    }
  } catch (error) {
    if (overwrite === 'keep') await Promise.all(placed.map((path) => rm(path, { force: true })));
    throw (error as NodeJS.ErrnoException).code === 'EEXIST' ? exists(wanted[placed.length]?.path ?? '') : error;
  }
}

/** Uses a temporary file, so that readers never see a partial file. */
async function place({ path, text, access }: CertificateFile, overwrite: 'overwrite' | 'keep'): Promise<void> {
  const aside = join(dirname(path), `.${basename(path)}.${process.pid}.new`);
  try {
    await makeFolders(dirname(path));
    const file = await openFile(aside, 'wx', MODE[access]);
    try {
      await file.writeFile(text);
      await file.sync();
    } finally {
      await file.close();
    }
    if (overwrite === 'overwrite') await rename(aside, path);
    else await link(aside, path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') throw error;
    throw failed(`${path} cannot be written`, error as Error);
  } finally {
    await rm(aside, { force: true });
  }
}

/** Reads a file in PEM. @throws {FlotillaError} InvalidArgument, with a hint at what would make it */
export async function readText(path: string, hint: string): Promise<string> {
  return await readPemFile(path).catch((cause: NodeJS.ErrnoException) => {
    throw failed(`${path} cannot be read`, cause, cause.code === 'ENOENT' ? `. ${hint}` : '');
  });
}

function exists(path: string): FlotillaError<'InvalidArgument'> {
  return invalidArgument('out', `${path} exists; nothing was written. Give another --out, or --overwrite`);
}

function failed(what: string, cause: Error, hint = ''): FlotillaError<'InvalidArgument'> {
  return invalidArgument('file', `${what}: ${cause.message}${hint}`, { cause });
}
