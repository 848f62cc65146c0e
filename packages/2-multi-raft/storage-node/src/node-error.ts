import { FlotillaError, isError, toFlotillaError } from '@flotilla/errors/internal';

const PERMISSIONS = 'Give this user access to it, and to the folders above it';
const DESCRIPTORS = 'Raise the limit on open files (ulimit -n)';

/** Advice for errors that are not faults of the disk. */
const ADVICE: ReadonlyMap<string, string> = new Map([
  ['ENOENT', 'Check the path: the file, or a folder above it, does not exist'],
  ['ENOTDIR', 'Check the path: a part of it is a file, not a folder'],
  ['EISDIR', 'Check the path: it is a folder, not a file'],
  ['EEXIST', 'Check the path: something else is there already'],
  ['ELOOP', 'Check the path: its symbolic links form a loop'],
  ['ENAMETOOLONG', 'Use a shorter path'],
  ['EACCES', PERMISSIONS],
  ['EPERM', PERMISSIONS],
  ['EROFS', 'The file system is read-only: use another one, or mount it for writing'],
  ['EFBIG', 'Raise the limit on the size of files (ulimit -f), or use another file system'],
  ['EMFILE', DESCRIPTORS],
  ['ENFILE', DESCRIPTORS],
]);

/** The `code` of a runtime error, such as ENOENT; undefined if it has none. */
export function codeOf(error: unknown): string | undefined {
  return isError(error) && 'code' in error && typeof error.code === 'string' ? error.code : undefined;
}

/** Converts a file system error to an error of the port. */
export function storageError(operation: string, path: string, error: unknown): FlotillaError {
  if (error instanceof FlotillaError) return error;
  // A permission that Deno lacks is not a fault of the disk.
  if (isError(error) && error.name === 'NotCapable') return toFlotillaError(error);
  const code = codeOf(error);
  if (code === 'ENOSPC' || code === 'EDQUOT') {
    return new FlotillaError('StorageFull', {
      message: `no space left for ${path} (${code} from ${operation}). Free some space on that disk, or wait for compaction`,
      details: { path },
      outcome: 'definite',
      cause: error,
    });
  }
  const why = isError(error) ? error.message : String(error);
  return new FlotillaError('StorageFailed', {
    message: `${operation} of ${path}: ${why}. ${ADVICE.get(code ?? '') ?? 'Check the disk and the system log'}`,
    details: { operation, path },
    cause: error,
  });
}
