import type { BackupHead, BackupPart, PairCount } from '@flotilla/kv/internal/backup';

/** A group in a backup. */
export interface GroupSummary {
  readonly group: number;
  /** All its pairs are as of this revision. */
  readonly revision: number;
  readonly keys: number;
  /** Total size of keys and values. */
  readonly bytes: number;
}

export interface BackupSummary extends Pick<BackupHead, 'clusterId' | 'software' | 'replicationFactor'> {
  /** When it was begun: ISO 8601. */
  readonly time: string;
  readonly keys: number;
  readonly bytes: number;
  readonly groups: readonly GroupSummary[];
}

/** A group in a backup, and the part of it that a restore keeps. */
export interface GroupContent {
  readonly summary: GroupSummary;
  /** The position among the `group` parts of the backup, from 0. A stream may begin a group more than once. */
  readonly place: number;
  /** The pairs without a lease. */
  readonly restored: PairCount;
}

/** The contents of a whole backup. */
export interface BackupContent {
  readonly head: BackupHead;
  readonly summary: BackupSummary;
  readonly groups: readonly GroupContent[];
  /** Keys that a restore leaves out. */
  readonly keysWithLeases: number;
}

/** Reads, verifies and summarises a whole backup. */
export async function inspectBackup(parts: AsyncIterable<BackupPart>): Promise<BackupContent> {
  let head: BackupHead | undefined;
  const contents = new Map<number, GroupContent>();
  let place = 0;
  let summary = { group: 0, revision: 0, keys: 0, bytes: 0 };
  let restored = { keys: 0, keyBytes: 0, valueBytes: 0 };
  for await (const part of parts) {
    if (part.kind === 'head') {
      head = part.head;
      contents.clear();
    } else if (part.kind === 'group') {
      summary = { group: part.group, revision: part.revision, keys: 0, bytes: 0 };
      restored = { keys: 0, keyBytes: 0, valueBytes: 0 };
      contents.set(part.group, { summary, restored, place: place++ });
    } else {
      for (const { key, value, lease } of part.pairs) {
        summary.keys++;
        summary.bytes += key.length + value.length;
        if (lease !== 0) continue;
        restored.keys++;
        restored.keyBytes += key.length;
        restored.valueBytes += value.length;
      }
    }
  }
  if (head === undefined) throw new Error('a backup that was read to its end has a head');
  const groups = [...contents.values()];
  const keysWithLeases = sum(groups, (group) => group.summary.keys - group.restored.keys);
  const summaries = groups.map((group) => group.summary);
  return { head, summary: summaryOf(head, summaries), groups, keysWithLeases };
}

/** Sums up the groups of a backup. */
export function summaryOf(head: BackupHead, groups: readonly GroupSummary[]): BackupSummary {
  const { clusterId, time, software, replicationFactor } = head;
  return {
    clusterId,
    time: new Date(time).toISOString(),
    software,
    replicationFactor,
    keys: sum(groups, ({ keys }) => keys),
    bytes: sum(groups, ({ bytes }) => bytes),
    groups,
  };
}

export function sum<T>(items: readonly T[], of: (item: T) => number): number {
  return items.reduce((total, item) => total + of(item), 0);
}
