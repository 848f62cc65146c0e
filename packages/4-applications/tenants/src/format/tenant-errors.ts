import { FlotillaError, invalidConfig, isFlotillaError, shown } from '@flotilla/errors/internal';
import { DEFAULT_MACHINE, partsOfQualifiedKey } from '@flotilla/protocol/internal';
import { NO_KEY } from './tenant-record.js';

/** For messages. */
export function tenantName(qualified: string): string {
  const { database, key } = partsOfQualifiedKey(qualified);
  const name = key === NO_KEY ? 'the tenant without a key' : `the tenant ${shown(key)}`;
  return database === DEFAULT_MACHINE ? name : `${name} of ${shown(database)}`;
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
      : 'the disk of a member with this tenant is too full, and has no space for this; nothing was changed. Delete rows in small steps, remove tenants, enlarge the disks, or replace the members one at a time with members that have larger disks';
  return new FlotillaError('QuotaExceeded', { message, details: { quota, used, limit } });
}

/** A program has given a database the name of a typed machine that has instances. */
export function nameOfMachine(name: string): FlotillaError<'InvalidConfig'> {
  const reason = `${shown(name)} has instances of a typed machine, so it cannot be a database. Choose another name`;
  return invalidConfig('machines', reason);
}

/** The other way round. */
export function nameOfDatabase(name: string): FlotillaError<'InvalidConfig'> {
  return invalidConfig(
    'machines',
    `${shown(name)} has tenants, so it cannot be a typed machine. Choose another name, or deploy the database again and remove them`,
  );
}

/** The migration itself may be right, so this is not InvalidConfig. */
export function noSpaceToMigrate(key: string, cause: FlotillaError<'QuotaExceeded'>): FlotillaError<'QuotaExceeded'> {
  const message = `the disk of a member has no space to migrate ${tenantName(key)}; nothing was changed. Free some space, or enlarge that disk. The migration then runs by itself`;
  return new FlotillaError('QuotaExceeded', { message, details: cause.details, cause });
}
