import { fdatasync, fsync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { promisify } from 'node:util';

/** `open` of `node:fs/promises`. Yarn's Plug'n'Play replaces its handles by some that cannot sync, which this mends. */
export async function openFile(path: string, flags: string | number, mode?: number): Promise<FileHandle> {
  const file = await open(path, flags, mode);
  if (process.versions['pnp'] === undefined) return file;
  return Object.assign(file, {
    sync: () => promisify(fsync)(file.fd),
    datasync: () => promisify(fdatasync)(file.fd),
    [Symbol.asyncDispose]: () => file.close(),
  });
}
