import { invariant, isFlotillaError, notReady } from '@flotilla/errors/internal';
import { TENANT_HEAD_FORMAT } from '@flotilla/machine-format/internal';
import {
  type BackupGroup,
  type BackupHead,
  type BackupMark,
  type BackupSummary,
  BackupWriter,
  groupOfKeyspace,
  isStoredMachineKey,
  keyspaceOfKey,
  readStoredPairs,
  summaryOf,
  type TenantBlock,
  TenantTally,
  toOneByteString,
  upkeepKeyspace,
} from '@flotilla/protocol/internal';
import type { NodeAnswer } from '../admin/admin-api.js';
import { callerOf } from '../admin/flotilla-admin.js';
import { type BackupContext, type BackupSource, hasLostReplica, silentEndpoints } from './backup-source.js';
import { Coordinators, noMoment } from './coordinators.js';
import { MomentSource } from './moment-source.js';
import { newestAccess } from './newest-access.js';
import { newestReplicas, pagesOf } from './newest-replicas.js';

/** A backup fails once the servers have lost this many. They would hardly keep the next one. */
const LOST_MOMENTS_MAX = 3;
/** A stale backup starts again for so many lost replicas. On a slow link, each source in turn looks lost. */
const LOST_REPLICAS_MAX = 3;

/** Options for `writeBackup`. */
export interface WriteBackupOptions extends BackupContext {
  readonly output: {
    write(bytes: Uint8Array): Promise<void>;
    /** Drops what is behind the first `length` bytes. A stream cannot. */
    cut?(length: number): Promise<void>;
    /** Makes the complete backup durable. */
    publish?(): Promise<void>;
  };
  /** `stale`: the newest replica of each group that can be reached, without asking a majority. */
  readonly consistency: 'linearizable' | 'stale';
  /** The release that writes it. */
  readonly software: string;
  /** Called with the number of keys written so far. */
  readonly written?: (keys: number) => void;
  /** Copies the tenants of a group. A cluster with tenants needs it. */
  readonly tenantsOf?: (group: GroupWithTenants) => AsyncIterable<TenantBlock>;
}

/** A group whose pairs were written. */
export interface GroupWithTenants extends BackupContext {
  readonly group: number;
  /** Those that may be the records of tenants, with their stored keys. */
  readonly records: readonly { readonly key: Uint8Array; readonly value: Uint8Array }[];
  /** Only for a stale backup: the stored keys of the records of idempotency keys. */
  readonly upkeepKeys: readonly Uint8Array[];
  /** Only with a moment. Call it before each step. */
  readonly renewMoment: (() => void) | undefined;
  /** The revision at which they were read. */
  readonly revision: number;
  /** Reads its pairs again, as they are then. */
  readonly pages: () => ReturnType<BackupSource['pages']>;
  /** For a stale backup: the node whose replica is the newest. */
  readonly node: number | undefined;
}

/** A backup that was written. */
export interface WrittenBackup {
  readonly summary: BackupSummary;
  /** Addresses of the servers that a stale backup could not ask. They may have newer writes. */
  readonly unreachable: readonly string[];
}

/** Writes the whole content of a cluster, one group after the other, in memory for one page. */
export async function writeBackup(options: WriteBackupOptions): Promise<WrittenBackup> {
  const { consistency, output, runtime } = options;
  const isStale = consistency === 'stale';
  const time = Math.floor(runtime.wallClock());
  let source = await sourceOf(options);
  const writer = new BackupWriter();
  const [start, hadTenants] = [writer.mark, hasTenants(source.answers)];
  for (let lostMoments = 0, lostReplicas = 0; ;) {
    const { answers } = source;
    // The first bytes of the file say whether it has tenants.
    if (hasTenants(answers) !== hadTenants)
      throw notReady('the cluster got its first database during the backup. Run it again');
    try {
      await rewind(options, writer, start);
      let summary: BackupSummary;
      try {
        summary = await writeGroups(options, source, time, writer);
      } finally {
        await source.release?.();
      }
      await output.write(writer.end(await newestAccess(options, answers)));
      await output.publish?.();
      const isWhole = (summary.tenants?.damaged.length ?? 0) === 0;
      if (isWhole && !isStale) await new Coordinators(options, answers).record();
      return { summary, unreachable: isStale ? silentEndpoints(answers).sort() : [] };
    } catch (error) {
      const isMomentLost = !isStale && isFlotillaError(error, 'Compacted');
      const isOutdated = isMomentLost || isFlotillaError(error, 'WrongOwner');
      if (!isOutdated && !(isStale && isFlotillaError(error, 'Timeout'))) throw error;
      const earlier = source;
      source = await sourceOf(options);
      // A split loses the moment of the tenants that leave. Groups never merge, so that cannot go on for ever.
      const hasSplit = source.layout.groups.length > earlier.layout.groups.length;
      if (isMomentLost && !hasSplit && ++lostMoments === LOST_MOMENTS_MAX) {
        await source.release?.();
        throw noMoment('keep the moment of the backup, because they restarted or its reader paused for over a minute');
      }
      // A stale backup also starts again without a server that has stopped meanwhile, or a replica that has moved.
      const hasStopped = silentEndpoints(source.answers).length > silentEndpoints(answers).length;
      if (isOutdated || hasStopped) continue;
      if (!hasLostReplica(earlier, source.answers) || ++lostReplicas > LOST_REPLICAS_MAX) throw error;
    }
  }
}

async function sourceOf(options: WriteBackupOptions): Promise<BackupSource> {
  if (options.consistency === 'stale') {
    const newest = await newestReplicas(options);
    return {
      ...newest,
      exactness: 'stale',
      nodeOf: (group) => newest.sources.get(group)?.node,
      pages: (group) => pagesOf(group, newest, options),
    };
  }
  const answers = await statusesOf(options);
  const coordinators = new Coordinators(options, answers);
  return new MomentSource(options, answers, coordinators, await coordinators.findMoment());
}

/** The statuses of the servers, of which at least one belongs to the cluster. */
export async function statusesOf({
  client: { admin },
  signal,
  timeoutMs,
}: BackupContext): Promise<readonly NodeAnswer[]> {
  const answers = await admin.statuses({ signal });
  if (answers.some(isMember)) return answers;
  // Unlike `statuses`, this call waits for a server, and rejects if the client lacks the permission.
  await callerOf(admin).listMembers({ signal, timeoutMs });
  const later = await admin.statuses({ signal, timeoutMs });
  if (later.some(isMember)) return later;
  throw notReady('no server of the cluster reports its status');
}

function isMember(answer: NodeAnswer): boolean {
  return answer.reachable && answer.report.clusterId !== null;
}

function hasTenants(answers: readonly NodeAnswer[]): boolean {
  return answers.some(
    (answer) => answer.reachable && 'tenants' in ((answer.report['machines'] as object | undefined) ?? {}),
  );
}

export function headOf(
  { answers, layout }: Pick<BackupSource, 'answers' | 'layout'>,
  origin: Pick<BackupHead, 'clusterId' | 'time' | 'software'>,
): BackupHead {
  const replicationFactor = replicationFactorOf(answers);
  return { ...origin, replicationFactor, ...layout, ...(hasTenants(answers) && { hasTenants: true }) };
}

async function writeGroups(
  options: WriteBackupOptions,
  source: BackupSource,
  time: number,
  writer: BackupWriter,
): Promise<BackupSummary> {
  const { client, output, software, tenantsOf } = options;
  const head = headOf(source, { clusterId: client.clusterId, time, software });
  invariant(head.hasTenants !== true || tenantsOf !== undefined, 'the writer of a backup can copy tenants');
  await output.write(writer.head(head));
  const summaries: BackupGroup[] = [];
  const keepsUpkeepKeys = head.hasTenants === true && source.renew === undefined;
  let keysBefore = 0;
  for (const group of head.groups) {
    const { mark } = writer;
    let summary = { group, revision: 0, keys: 0, bytes: 0 };
    let records: GroupWithTenants['records'][number][] = [];
    let upkeepKeys: Uint8Array[] = [];
    for await (const { first, revision, pairs } of source.pages(group)) {
      if (first) {
        await rewind(options, writer, mark);
        await output.write(writer.group(group, revision));
        [summary, records, upkeepKeys] = [{ group, revision, keys: 0, bytes: 0 }, [], []];
      }
      for (const { key, value } of readStoredPairs(pairs)) {
        if (value[0] === TENANT_HEAD_FORMAT && head.hasTenants === true && isStoredMachineKey(toOneByteString(key)))
          records.push({ key: new Uint8Array(key), value: new Uint8Array(value) });
        if (keepsUpkeepKeys && isUpkeepKey(key)) upkeepKeys.push(new Uint8Array(key));
        summary.keys++;
        summary.bytes += key.length + value.length;
      }
      if (pairs.length > 0) await output.write(writer.pairs(pairs));
      options.written?.(keysBefore + summary.keys);
    }
    const files = new TenantTally();
    const pages: GroupWithTenants['pages'] = () => source.pages(group);
    const read = {
      ...options,
      group,
      records,
      upkeepKeys,
      revision: summary.revision,
      pages,
      node: source.nodeOf?.(group),
      renewMoment: source.renew,
    };
    for await (const block of tenantsOf?.(read) ?? []) {
      await output.write(writer.tenant(block));
      files.add(block);
    }
    await output.write(writer.groupEnd(source.exactness));
    keysBefore += summary.keys;
    summaries.push(head.hasTenants === true ? { ...summary, tenants: files.tenants } : summary);
  }
  return summaryOf(head, summaries, source.exactness);
}

/** Whether a stored key is in the keyspace in which a group has the records of idempotency keys. */
export function isUpkeepKey(key: Uint8Array): boolean {
  const keyspace = keyspaceOfKey(toOneByteString(key.subarray(0, 8)));
  const group = groupOfKeyspace(keyspace);
  return group !== undefined && keyspace === upkeepKeyspace(group);
}

/** Drops what a file has behind the mark. A stream keeps it, and its reader drops it when the part begins again. */
async function rewind({ output }: WriteBackupOptions, writer: BackupWriter, mark: BackupMark): Promise<void> {
  if (output.cut === undefined) return;
  writer.rewind(mark);
  await output.cut(mark.length);
}

function replicationFactorOf(answers: readonly NodeAnswer[]): number {
  for (const answer of answers) {
    if (answer.reachable && answer.report.clusterId !== null) return answer.report.replicationFactor;
  }
  throw notReady('no server says how many replicas its groups have');
}
