import type { ConfState } from '@flotilla/raft-core';
import { CommittedLog } from './committed-log.js';
import { ConfigurationHistory } from './configuration-history.js';
import type { DiskImage } from './disk-image.js';
import { EntryRegister } from './entry-register.js';
import type { ObservedReplica } from './observed-replica.js';

/** Observations of all current and former replicas of a group. */
export class ObservedGroup {
  readonly id: number;
  /** All entries that were ever in a log. */
  readonly entries: EntryRegister = new EntryRegister();
  readonly committed: CommittedLog = new CommittedLog();
  readonly configurations: ConfigurationHistory = new ConfigurationHistory();
  /** Disk images by node id, including those of wiped disks and dropped replicas. */
  readonly disks: Map<number, DiskImage> = new Map();
  /** Replicas that are open, by name of their machine. */
  readonly replicas: Map<string, ObservedReplica> = new Map();
  /**
   * The number of initial membership entries, one per founder, or 0 if not observed. Founders apply them at once, and
   * other replicas one by one.
   */
  foundingEntries = 0;

  constructor(id: number) {
    this.id = id;
  }

  /** The newest configuration that any replica has applied; undefined before the first. */
  get configuration(): ConfState | undefined {
    return this.configurations.latest?.configuration;
  }
}
