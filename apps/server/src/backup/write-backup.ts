import type { ClusterLayout, GroupPage, NodeAnswer } from '@flotilla/client';
import { type FlotillaError, isFlotillaError } from '@flotilla/errors';
import { notReady } from '@flotilla/errors/internal';
import { type BackupHead, type BackupMark, BackupWriter } from '@flotilla/kv/internal/backup';
import { FeatureLevel, readStoredPairs } from '@flotilla/kv/internal/protocol';
import { VERSION } from '@flotilla/node/internal';
import { silentEndpoints } from '@flotilla/node/internal/health';
import { newestAccess } from './backup-access.js';
import type { BackupOutput } from './backup-output.js';
import { type BackupSummary, type GroupSummary, summaryOf } from './backup-summary.js';
import { newestReplicas, type NewestReplicasOptions, pagesOf } from './newest-replicas.js';

/** Options for `writeBackup`. */
export interface WriteBackupOptions extends NewestReplicasOptions {
  readonly output: Pick<BackupOutput, 'write' | 'cut'>;
  /** `stale`: the newest replica of each group that can be reached, without asking a majority. */
  readonly consistency: 'linearizable' | 'stale';
  /** Called with the number of keys written so far. */
  readonly written: (keys: number) => void;
}

/** A backup that was written. */
export interface WrittenBackup {
  readonly summary: BackupSummary;
  /** Addresses of the servers that a stale backup could not ask. They may have newer writes. */
  readonly unreachable: readonly string[];
  /** Whether it holds the token keys and revocations. */
  readonly hasAccess: boolean;
}

/** The layout and the pages that one attempt reads. */
interface BackupSource {
  readonly layout: ClusterLayout;
  readonly answers: readonly NodeAnswer[];
  pages(group: number): AsyncIterable<GroupPage>;
}

/** Writes the whole content of a cluster, one group after the other, in memory for one page. */
export async function writeBackup(options: WriteBackupOptions): Promise<WrittenBackup> {
  const { client, consistency, runtime } = options;
  const isStale = consistency === 'stale';
  const time = Math.floor(runtime.wallClock());
  let source = await sourceOf(options);
  const writer = new BackupWriter(
    source.answers.some((each) => each.reachable && (each.report.clusterLevel ?? 1) >= FeatureLevel.keyExpiry),
  );
  const start = writer.mark;
  for (;;) {
    await rewind(options, writer, start);
    const { layout, answers } = source;
    const { clusterId } = client;
    const head = { clusterId, time, software: VERSION, replicationFactor: replicationFactorOf(answers), ...layout };
    try {
      const summary = await writeGroups(options, source, head, writer);
      // A split moves keys to a group that the head does not list, so the backup starts again.
      if (isStale || client.layout.groups.length === layout.groups.length) {
        const access = await newestAccess(options, answers);
        await options.output.write(writer.end(access));
        return {
          summary,
          hasAccess: access !== undefined,
          unreachable: isStale ? silentEndpoints(answers).sort() : [],
        };
      }
      source = await sourceOf(options);
    } catch (error) {
      const isSplit = isFlotillaError(error, 'WrongOwner');
      if (!isSplit && !(isStale && isFlotillaError(error, 'Timeout'))) throw error;
      source = await sourceOf(options);
      // A stale backup also starts again without a server that has stopped meanwhile.
      if (!isSplit && silentEndpoints(source.answers).length <= silentEndpoints(answers).length) throw error;
    }
  }
}

async function sourceOf(options: WriteBackupOptions): Promise<BackupSource> {
  const { client, consistency, signal } = options;
  if (consistency === 'stale') {
    const newest = await newestReplicas(options);
    return { ...newest, pages: (group) => pagesOf(group, newest, options) };
  }
  const answers = await client.admin.statuses();
  return { answers, layout: client.layout, pages: (group) => client.exportGroup(group, { signal }) };
}

async function writeGroups(
  options: WriteBackupOptions,
  source: BackupSource,
  head: BackupHead,
  writer: BackupWriter,
): Promise<BackupSummary> {
  const { output } = options;
  await output.write(writer.head(head));
  const summaries: GroupSummary[] = [];
  let keysBefore = 0;
  for (const group of head.groups) {
    const { mark } = writer;
    let summary = { group, revision: 0, keys: 0, bytes: 0 };
    for await (const { first, revision, pairs } of source.pages(group)) {
      if (first) {
        await rewind(options, writer, mark);
        await output.write(writer.group(group, revision));
        summary = { group, revision, keys: 0, bytes: 0 };
      }
      for (const { key, value, expiresAt } of readStoredPairs(pairs)) {
        if (expiresAt !== undefined && !writer.withExpiry) throw upgradedMeanwhile();
        summary.keys++;
        summary.bytes += key.length + value.length;
      }
      if (pairs.length > 0) await output.write(writer.pairs(pairs));
      options.written(keysBefore + summary.keys);
    }
    await output.write(writer.groupEnd());
    keysBefore += summary.keys;
    summaries.push(summary);
  }
  return summaryOf(head, summaries);
}

/** Drops what a file has behind the mark. A stream keeps it, and its reader drops it when the part begins again. */
async function rewind({ output }: WriteBackupOptions, writer: BackupWriter, mark: BackupMark): Promise<void> {
  if (output.cut === undefined) return;
  writer.rewind(mark);
  await output.cut(mark.length);
}

function upgradedMeanwhile(): FlotillaError {
  return notReady('the cluster reached level 3 during the backup, whose format has no room for expiry. Run it again');
}

function replicationFactorOf(answers: readonly NodeAnswer[]): number {
  for (const answer of answers) {
    if (answer.reachable && answer.report.clusterId !== null) return answer.report.replicationFactor;
  }
  throw notReady('no server says how many replicas its groups have');
}
