import { sum } from '@flotilla/bytes/internal';
import type { AccessState } from '@flotilla/cluster/internal';
import {
  type BackupGroup,
  type BackupHead,
  type BackupSummary,
  type StoredPair,
  summaryOf,
  TenantTally,
} from '@flotilla/protocol/internal';
import type { BackupParts } from './backup-reader.js';
import { RestoreFilter } from './restore-filter.js';
import type { PairCount } from './restored-state.js';

/** A group in a backup, and the part of it that a restore keeps. */
export interface GroupContent {
  readonly summary: BackupGroup;
  /** The position among the `group` parts of the backup, from 0. A stream may begin a group more than once. */
  readonly place: number;
  /** The pairs that a restore keeps. */
  readonly restored: PairCount;
}

/** The contents of a whole backup. */
export interface BackupContent {
  readonly head: BackupHead;
  readonly summary: BackupSummary;
  readonly groups: readonly GroupContent[];
  /** Token keys and revocations; undefined if the backup was made without them. */
  readonly access: AccessState | undefined;
  /** Keys with a lease, which a restore leaves out. */
  readonly keysWithLeases: number;
  /** Keys with a time to live, including `expiredKeys`. */
  readonly expiringKeys: number;
  /** Keys whose time has ended by now, which a restore leaves out. */
  readonly expiredKeys: number;
}

/** Counts the pairs of one group. */
class GroupTally implements GroupContent {
  readonly summary: { group: number; revision: number; keys: number; bytes: number };
  readonly place: number;
  readonly restored = { keys: 0, keyBytes: 0, valueBytes: 0 };
  readonly fates = { kept: 0, leased: 0, expired: 0, dropped: 0 };
  readonly filter: RestoreFilter;
  readonly files = new TenantTally();
  expiringKeys = 0;

  constructor({ group, revision }: Pick<BackupGroup, 'group' | 'revision'>, place: number, nowMs: number) {
    this.summary = { group, revision, keys: 0, bytes: 0 };
    this.place = place;
    this.filter = new RestoreFilter(nowMs);
  }

  add(pair: StoredPair): void {
    const { key, value, expiresAt } = pair;
    const fate = this.filter.fateOf(pair);
    this.fates[fate]++;
    this.summary.keys++;
    this.summary.bytes += key.length + value.length;
    if (expiresAt !== undefined) this.expiringKeys++;
    if (fate !== 'kept') return;
    this.restored.keys++;
    this.restored.keyBytes += key.length;
    this.restored.valueBytes += value.length;
  }
}

/** Reads, verifies and summarises a whole backup. @param nowMs The wall clock */
export async function inspectBackup(parts: BackupParts, nowMs: number): Promise<BackupContent> {
  let head: BackupHead | undefined;
  const tallies = new Map<number, GroupTally>();
  let place = 0;
  let tally: GroupTally | undefined;
  let next = await parts.next();
  for (; next.done !== true; next = await parts.next()) {
    const part = next.value;
    if (part.kind === 'head') {
      head = part.head;
      tallies.clear();
    } else if (part.kind === 'group') {
      tally = new GroupTally(part, place++, nowMs);
      tallies.set(part.group, tally);
    } else if (part.kind === 'tenant') tally?.files.add(part.block);
    else for (const pair of part.pairs) tally?.add(pair);
  }
  if (head === undefined) throw new Error('a backup that was read to its end has a head');
  const [groups, { hasTenants = false }] = [[...tallies.values()], head];
  const summaries = groups.map(({ summary, files: { tenants } }) => (hasTenants ? { ...summary, tenants } : summary));
  return {
    head,
    summary: summaryOf(head, summaries, next.value.exactness),
    groups,
    access: next.value.access,
    keysWithLeases: sum(groups, ({ fates }) => fates.leased),
    expiringKeys: sum(groups, ({ expiringKeys }) => expiringKeys),
    expiredKeys: sum(groups, ({ fates }) => fates.expired),
  };
}
