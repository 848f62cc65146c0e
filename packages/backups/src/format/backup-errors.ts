import { FlotillaError } from '@flotilla/errors';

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
