import type { BackupHead } from '../backup-format.js';

/** Release 0.8 wrote it for a cluster with tenants, which had only the database `default`. */
const TENANTS_VERSION = 4;

/** What the version of a backup adds to its head. Version 1, of release 0.2, reads like version 2. */
export function contentsOfBackup(version: number): Pick<BackupHead, 'hasTenants' | 'hasDatabases'> {
  if (version > TENANTS_VERSION) return { hasTenants: true, hasDatabases: true };
  return version === TENANTS_VERSION ? { hasTenants: true } : {};
}
