import { notReady } from '@flotilla/errors/internal';
import type { MigrationList } from '../deploys/release.js';
import type { TenantRecord } from '../format/tenant-record.js';
import type { TenantReplica } from '../replica/tenant-replica.js';
import type { TenantAddress } from './jobs.js';

/** A tenant as it was just before a run. An entry of another leader may change it during the run. */
export interface PreparedTenant extends TenantAddress {
  readonly replica: TenantReplica;
  readonly record: TenantRecord | undefined;
  /** The migrations that it needs: this member's, or those of a newer release. */
  readonly wanted: MigrationList;
}

export function isUnchanged({ replica, key, record }: PreparedTenant): boolean {
  return replica.isOpen && replica.directory.get(key)?.version === record?.version;
}

export function changedMeanwhile(): Error {
  return notReady('the tenant has changed during the call');
}
