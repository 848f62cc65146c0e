import { notReady } from '@flotilla/errors/internal';
import { addressOfStored, type MigrationList, type StoredInstance } from '@flotilla/machine/internal';
import { storedKeyOfTenant, type TenantRecord } from '../format/tenant-record.js';
import type { TenantReplica } from '../replica/tenant-replica.js';
import type { TenantAddress } from './jobs.js';

/** A tenant as it was just before a run. An entry of another leader may change it during the run. */
export interface PreparedTenant extends TenantAddress {
  readonly replica: TenantReplica;
  readonly record: TenantRecord | undefined;
  /** The migrations that it needs: this member's, or those of a newer release. */
  readonly wanted: MigrationList;
}

/** The tenant as the code of typed machines names an instance. */
export function instanceOf({ group, key, replica }: Pick<PreparedTenant, 'group' | 'key' | 'replica'>): StoredInstance {
  return { group, store: replica.directory.store, address: addressOfStored(storedKeyOfTenant(key)) };
}

export function isUnchanged({ replica, key, record }: PreparedTenant): boolean {
  const { isOpen, directory } = replica;
  return isOpen && !directory.hasLeft(key) && directory.get(key)?.version === record?.version;
}

export function changedMeanwhile(): Error {
  return notReady('the tenant has changed during the call');
}
