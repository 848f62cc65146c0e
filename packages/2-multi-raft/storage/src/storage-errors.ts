import { MalformedBytes } from '@flotilla/bytes';
import { type ErrorCode, FlotillaError, isFlotillaError } from '@flotilla/errors';
import { incompatibleVersion, invalidArgument, isError } from '@flotilla/errors/internal';

/** Bytes on disk differ from what was written. Nothing was changed. */
export function corrupt(
  path: string,
  offset: number,
  reason: string,
  cause?: unknown,
): FlotillaError<'StorageCorrupt'> {
  return new FlotillaError('StorageCorrupt', {
    message:
      `${path} at byte ${offset}: ${reason}. Nothing was changed. ` +
      'A peer rebuilds a damaged snapshot. If the node ends with this error, replace it with a new one, which copies the data from its peers',
    details: { path, offset, reason },
    cause,
  });
}

/** Runs `read` and converts MalformedBytes to StorageCorrupt at the same offset. */
export function readOrCorrupt<T>(path: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof MalformedBytes)) throw error;
    throw corrupt(path, error.offset, `malformed header: ${error.message}`, error);
  }
}

/** The file has a format version that this program does not know. */
export function incompatible(path: string, ours: number, theirs: number): FlotillaError<'IncompatibleVersion'> {
  return incompatibleVersion(
    String(ours),
    String(theirs),
    `${path} has format version ${theirs}, but this program reads only up to ${ours}. Nothing was changed; use the newer program`,
  );
}

/** An invalid argument. Nothing was done. */
export function invalid(argument: string, reason: string): FlotillaError<'InvalidArgument'> {
  return invalidArgument(argument, reason, { message: `${argument}: ${reason}` });
}

const REOPEN = '. The storage can no longer be used; open it again';

/** A disk operation failed, or the storage had failed before. */
export function failed(operation: string, path: string, cause: unknown): FlotillaError<'StorageFailed'> {
  const why = isError(cause) ? cause.message : String(cause);
  return new FlotillaError('StorageFailed', {
    message: `${operation} of ${path}: ${why}${why.endsWith(REOPEN) ? '' : REOPEN}`,
    details: { operation, path },
    cause,
  });
}

/** There is no space left. Existing data is intact. */
export function full(path: string, cause?: unknown): FlotillaError<'StorageFull'> {
  return new FlotillaError('StorageFull', {
    message: `no space left for ${path}. Nothing was written; free some space, or wait for compaction`,
    details: { path },
    outcome: 'definite',
    cause,
  });
}

/** Converts any error of Files to StorageFailed. FlotillaErrors keep their code. */
export function asStorageError(operation: string, path: string, error: unknown): FlotillaError {
  const kept: readonly ErrorCode[] = [
    'StorageFull',
    'StorageFailed',
    'StorageCorrupt',
    'StorageLocked',
    'IncompatibleVersion',
  ];
  if (isFlotillaError(error) && kept.includes(error.code)) return error;
  return failed(operation, path, error);
}
