import { FlotillaError, isFlotillaError } from '@flotilla/errors';
import { shown } from '@flotilla/errors/internal';
import { NO_KEY } from './tenant-record.js';

/** For messages. */
export function tenantName(key: string): string {
  return key === NO_KEY ? 'the tenant without a key' : `the tenant ${shown(key)}`;
}

export function damagedTenant(key: string, path: string, reason: string): FlotillaError<'StorageCorrupt'> {
  const message = `the file of ${tenantName(key)} is damaged: ${reason}`;
  return new FlotillaError('StorageCorrupt', { message, details: { path, offset: 0, reason }, outcome: 'definite' });
}

/** Another thread has the file open, and may never close it. */
export function lockedTenant(path: string): FlotillaError<'StorageFailed'> {
  const message = `another thread of this member has locked ${path}`;
  return new FlotillaError('StorageFailed', { message, details: { operation: 'lock', path }, outcome: 'definite' });
}

export function isLockedTenant(error: unknown): boolean {
  return isFlotillaError(error, 'StorageFailed') && error.details.operation === 'lock';
}

/** @param used With `limit`, in bytes */
export function noSpace(quota: 'tenant' | 'disk', used: number, limit: number): FlotillaError<'QuotaExceeded'> {
  const message =
    quota === 'tenant'
      ? `the tenant would take ${used} bytes, and tenantBytesMax is ${limit}; nothing was changed. Delete rows, or raise that limit`
      : 'the disk of a member with this tenant has no space for this; nothing was changed. Delete rows in small steps, remove tenants, or add members';
  return new FlotillaError('QuotaExceeded', { message, details: { quota, used, limit } });
}
