import { FlotillaError, isFlotillaError } from '@flotilla/errors';

/** @param reason Such as "it is missing" */
export function damagedObject(store: string, path: string, reason: string, offset: number = 0): FlotillaError {
  return new FlotillaError('StorageCorrupt', {
    message: `the backup in ${store} needs the object ${path}, but ${reason}. Choose a point of another time`,
    details: { path, offset, reason },
  });
}

export function wrongKey(store: string, reason: string): FlotillaError {
  return new FlotillaError('InvalidArgument', {
    message: `the backup in ${store} ${reason}`,
    details: { argument: 'encryptionKey', reason },
  });
}

export function isOfKey(error: unknown): boolean {
  return isFlotillaError(error, 'InvalidArgument') && error.details.argument === 'encryptionKey';
}

const ARCHIVED_READ = 'read from an archive';

export function archivedObject(path: string, message: string): FlotillaError {
  return new FlotillaError('StorageFailed', { message, details: { operation: ARCHIVED_READ, path } });
}

/** Whether an object will not become readable by another attempt, or with a key. */
export function isUnreadable(error: unknown): boolean {
  if (isFlotillaError(error, 'StorageFailed')) return error.details.operation === ARCHIVED_READ;
  return isFlotillaError(error, 'StorageCorrupt') || isFlotillaError(error, 'IncompatibleVersion');
}

export function pointWithoutKeys(store: string): FlotillaError {
  const reason = 'is of a cluster of state machines over bytes, and has no keys, instances or tenants';
  return new FlotillaError('InvalidArgument', {
    message: `the backup in ${store} ${reason}. Restore it as a whole, with "flotilla restore"`,
    details: { argument: 'from', reason },
  });
}
