import type { FlotillaClient } from '@flotilla/client';
import { FlotillaError, isFlotillaError } from '@flotilla/errors';
import { type BackupHead, BackupWriter } from '@flotilla/kv/backup';
import { readStoredPairs } from '@flotilla/kv/protocol';
import type { AsideFile } from '../files/aside-file.js';
import { VERSION } from '../serve/version.js';
import { type BackupSummary, type GroupSummary, summaryOf } from './backup-summary.js';

/** How a backup is written. */
export interface WriteBackupOptions {
  readonly client: FlotillaClient;
  readonly file: AsideFile;
  /** When it is begun, in ms since 1970. */
  readonly time: number;
  readonly signal: AbortSignal;
  /** See `ExportOptions`. */
  readonly consistency: 'linearizable' | 'stale';
  /** Called with the number of keys written so far. */
  readonly written: (keys: number) => void;
}

/** Writes the whole content of a cluster into a file, one group after the other, in memory for one page. */
export async function writeBackup(options: WriteBackupOptions): Promise<BackupSummary> {
  const { client, file } = options;
  // A split moves keys to a group that the head does not list, so the backup starts again.
  for (;;) {
    const { length } = client.layout.groups;
    try {
      const summary = await writeGroups(options);
      if (client.layout.groups.length === length) return summary;
    } catch (error) {
      if (!isFlotillaError(error, 'WrongOwner')) throw error;
    }
    await file.cut(0);
  }
}

async function writeGroups({ client, file, ...options }: WriteBackupOptions): Promise<BackupSummary> {
  const { groups, vshards } = client.layout;
  const replicationFactor = await replicationFactorOf(client);
  const { clusterId } = client;
  const { signal, consistency } = options;
  const head: BackupHead = { clusterId, time: options.time, software: VERSION, replicationFactor, groups, vshards };
  const writer = new BackupWriter();
  await file.write(writer.head(head));
  const summaries: GroupSummary[] = [];
  let keysBefore = 0;
  for (const group of groups) {
    const { mark } = writer;
    let summary = { group, revision: 0, keys: 0, bytes: 0 };
    for await (const { first, revision, pairs } of client.exportGroup(group, { signal, consistency })) {
      if (first) {
        // Perhaps once more: what was written of an earlier revision goes.
        writer.rewind(mark);
        await file.cut(mark.length);
        await file.write(writer.group(group, revision));
        summary = { group, revision, keys: 0, bytes: 0 };
      }
      for (const { key, value } of readStoredPairs(pairs)) {
        summary.keys++;
        summary.bytes += key.length + value.length;
      }
      if (pairs.length > 0) await file.write(writer.pairs(pairs));
      options.written(keysBefore + summary.keys);
    }
    await file.write(writer.groupEnd());
    keysBefore += summary.keys;
    summaries.push(summary);
  }
  await file.write(writer.end());
  return summaryOf(head, summaries);
}

async function replicationFactorOf({ admin }: FlotillaClient): Promise<number> {
  for (const answer of await admin.statuses()) if (answer.reachable) return answer.report.replicationFactor;
  const reason = 'no server says how many replicas its groups have';
  throw new FlotillaError('NotReady', { message: reason, details: { reason } });
}
