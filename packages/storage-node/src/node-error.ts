import { FlotillaError, toFlotillaError } from '@flotilla/errors';

/** The `code` of a runtime error, such as ENOENT; undefined if it has none. */
export function codeOf(error: unknown): string | undefined {
  return error instanceof Error && 'code' in error && typeof error.code === 'string' ? error.code : undefined;
}

/** Converts a file system error to an error of the port. */
export function storageError(operation: string, path: string, error: unknown): FlotillaError {
  if (error instanceof FlotillaError) return error;
  // A permission that Deno lacks is not a fault of the disk.
  if (error instanceof Error && error.name === 'NotCapable') return toFlotillaError(error);
  const code = codeOf(error);
  if (code === 'ENOSPC' || code === 'EDQUOT') {
    return new FlotillaError('StorageFull', {
      message: `no space left for ${path} (${code} from ${operation}). Free some space on that disk, or wait for compaction`,
      details: { path },
      outcome: 'definite',
      cause: error,
    });
  }
  const why = error instanceof Error ? error.message : String(error);
  return new FlotillaError('StorageFailed', {
    message: `${operation} of ${path}: ${why}. Check the disk and its permissions, then start again`,
    details: { operation, path },
    cause: error,
  });
}
