import { createReadStream } from 'node:fs';
import { storageError } from '@flotilla/storage-node';
import { type BackupHead, type BackupPart, readBackup } from '@flotilla/kv/backup';

/** A group in a backup. */
export interface GroupSummary {
  readonly group: number;
  /** All its pairs are as of this revision. */
  readonly revision: number;
  readonly keys: number;
  /** Of keys and values. */
  readonly bytes: number;
}

export interface BackupSummary extends Pick<BackupHead, 'clusterId' | 'software' | 'replicationFactor'> {
  /** When it was begun: ISO 8601. */
  readonly time: string;
  readonly keys: number;
  readonly bytes: number;
  readonly groups: readonly GroupSummary[];
}

const CHUNK_BYTES = 1_048_576;

/** The parts of a backup file. Rejects as `readBackup` does, and with StorageFailed. */
export async function* backupParts(path: string): AsyncGenerator<BackupPart, void, undefined> {
  yield* readBackup(fileChunks(path), path);
}

async function* fileChunks(path: string): AsyncGenerator<Uint8Array, void, undefined> {
  try {
    yield* createReadStream(path, { highWaterMark: CHUNK_BYTES });
  } catch (error) {
    throw storageError('read', path, error);
  }
}

/**
 * Reads, verifies and summarises a whole backup.
 *
 * @param passed Called with the number of keys read so far
 */
export async function inspectBackup(
  path: string,
  passed: (keys: number) => void = () => undefined,
): Promise<{ readonly head: BackupHead; readonly summary: BackupSummary }> {
  let head: BackupHead | undefined;
  const groups: { group: number; revision: number; keys: number; bytes: number }[] = [];
  let read = 0;
  for await (const part of backupParts(path)) {
    if (part.kind === 'head') head = part.head;
    else if (part.kind === 'group') groups.push({ group: part.group, revision: part.revision, keys: 0, bytes: 0 });
    else {
      const group = groups.at(-1);
      if (group === undefined) continue;
      for (const { key, value } of part.pairs) group.bytes += key.length + value.length;
      group.keys += part.pairs.length;
      passed((read += part.pairs.length));
    }
  }
  if (head === undefined) throw new Error('a backup that was read to its end has a head');
  return { head, summary: summaryOf(head, groups) };
}

/** Sums up the groups of a backup. */
export function summaryOf(head: BackupHead, groups: readonly GroupSummary[]): BackupSummary {
  const { clusterId, time, software, replicationFactor } = head;
  const sum = (of: (group: GroupSummary) => number): number => groups.reduce((total, group) => total + of(group), 0);
  return {
    clusterId,
    time: new Date(time).toISOString(),
    software,
    replicationFactor,
    keys: sum(({ keys }) => keys),
    bytes: sum(({ bytes }) => bytes),
    groups,
  };
}
