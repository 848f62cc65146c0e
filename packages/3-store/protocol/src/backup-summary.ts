import { sum } from '@flotilla/bytes/internal';
import type { BackupHead, Exactness, TenantBlock } from './backup-format.js';
import { partsOfQualifiedKey } from './qualified-keys.js';

/** A group in a backup. */
export interface BackupGroup {
  readonly group: number;
  /** All its pairs are as of this revision. */
  readonly revision: number;
  readonly keys: number;
  /** Total size of keys and values. */
  readonly bytes: number;
  /** Only in a cluster with tenants. */
  readonly tenants?: BackupTenants;
}

/** The tenants in a backup. */
export interface BackupTenants {
  readonly count: number;
  /** The size of their files. */
  readonly bytes: number;
  /**
   * The keys of those that it lacks, since no member had a good copy. The tenant without a key is null. A tenant of a
   * named database is `DATABASE/KEY`.
   */
  readonly damaged: readonly (string | null)[];
}

/** What a backup holds. */
export interface BackupSummary {
  readonly clusterId: string;
  /** The release that wrote it. */
  readonly software: string;
  readonly replicationFactor: number;
  readonly exactness: Exactness;
  /** When it was begun: ISO 8601. */
  readonly time: string;
  readonly keys: number;
  readonly bytes: number;
  /** Only in a cluster with tenants. `keys` and `bytes` then also count Flotilla's own records. */
  readonly tenants?: BackupTenants;
  readonly groups: readonly BackupGroup[];
}

/** Sums up the groups of a backup. */
export function summaryOf(head: BackupHead, groups: readonly BackupGroup[], exactness: Exactness): BackupSummary {
  const { clusterId, time, software, replicationFactor } = head;
  return {
    clusterId,
    time: new Date(time).toISOString(),
    software,
    replicationFactor,
    exactness,
    keys: sum(groups, ({ keys }) => keys),
    bytes: sum(groups, ({ bytes }) => bytes),
    ...(head.hasTenants === true && { tenants: tenantsOf(groups) }),
    groups,
  };
}

function tenantsOf(groups: readonly BackupGroup[]): BackupTenants {
  const all = groups.flatMap(({ tenants }) => tenants ?? []);
  return {
    count: sum(all, ({ count }) => count),
    bytes: sum(all, ({ bytes }) => bytes),
    damaged: all.flatMap(({ damaged }) => damaged),
  };
}

/** Counts the blocks of a group's tenants. */
export class TenantTally {
  readonly tenants: { count: number; bytes: number; damaged: (string | null)[] } = { count: 0, bytes: 0, damaged: [] };

  add(block: TenantBlock): void {
    if (block.kind === 'damaged') {
      const { database, key } = partsOfQualifiedKey(block.key);
      this.tenants.damaged.push(key === block.key ? key || null : `${database}/${key}`);
    }
    if (block.kind !== 'end') return;
    this.tenants.count++;
    this.tenants.bytes += block.size;
  }
}
