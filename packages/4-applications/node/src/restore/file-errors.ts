import { dirname } from 'node:path';
import { FlotillaError, invalidArgument } from '@flotilla/errors/internal';
import { storageError } from '@flotilla/storage-node/internal';

/** Why a file cannot be opened, by the codes that point to its name and not to the disk. */
const NAME_PROBLEMS: Readonly<Record<string, string>> = {
  EACCES: 'permission denied',
  EPERM: 'permission denied',
  EISDIR: 'it is a folder. Give the name of a file',
  ENOTDIR: 'a part of its path is not a folder',
  EEXIST: 'it is a file, not a folder',
  ENAMETOOLONG: 'the name is too long',
  ELOOP: 'its path has a loop of symbolic links',
  EROFS: 'the file system is read-only',
};

/** The refusal of a file that the user named. */
export function unusable(use: 'read' | 'write', name: string, why: string): FlotillaError<'InvalidArgument'> {
  return invalidArgument('file', `cannot ${use} ${name}: ${why}`);
}

/** The error for a path that could not be opened: InvalidArgument if its name is the cause, else a storage error. */
export function openError(use: 'read' | 'write', path: string, error: unknown): FlotillaError {
  const { code = '' } = error as NodeJS.ErrnoException;
  const missing = use === 'read' ? 'there is no such file' : `the folder ${dirname(path)} does not exist`;
  const why = code === 'ENOENT' ? missing : NAME_PROBLEMS[code];
  return why === undefined ? transferError(use, path, error) : unusable(use, path, why);
}

/** The error for a backup that could not be read or written to its end. Nothing has changed by it. */
export function transferError(use: 'read' | 'write', name: string, cause: unknown): FlotillaError {
  const error = storageError(use, name, cause);
  if (error === cause || (error.code !== 'StorageFailed' && error.code !== 'StorageFull')) return error;
  const { code, message } = cause as NodeJS.ErrnoException;
  const why = code === 'EPIPE' || code === 'ECONNRESET' ? 'the other end of the pipe was closed' : message;
  return new FlotillaError(error.code, {
    message: `cannot ${use} ${name}: ${why}${use === 'write' ? '. The output is incomplete' : ''}`,
    details: { operation: use, path: name },
    outcome: 'definite',
    cause,
  });
}
