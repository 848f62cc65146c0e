import { join } from 'node:path';
import { restoreCluster } from '@flotilla/cluster/internal';
import { aborted } from '@flotilla/errors/internal';
import { revisionFloor } from '@flotilla/kv/internal';
import {
  type BackupContent,
  type BackupPart,
  type BackupParts,
  inspectBackup,
  restoredGroups,
  restoredLevel,
} from '@flotilla/kv/internal/backup';
import { markNewFolder } from '@flotilla/node/internal';
import type { Runtime } from '@flotilla/runtime';
import { restoredTenants } from '@flotilla/tenants/internal';
import { BackupInput } from './backup-input.js';
import { RestoreFolders } from './restore-folders.js';
import { planShares, type Share } from './restore-shares.js';
import { type WaitingCounts, WaitingWork } from './waiting-work.js';

/** Options for `restoreBackup`. */
export interface RestoreBackupOptions {
  /** `-` is standard input. */
  readonly file: string;
  /** An absolute path. Created if missing; must be empty. */
  readonly dataFolder: string;
  /** Addresses of servers that each get a share, in `dataFolder/1`, `dataFolder/2` and so on. */
  readonly servers?: readonly string[] | undefined;
  readonly nodeId?: number | undefined;
  readonly nodeName?: string | undefined;
  /** Default: as in the backup. */
  readonly replicationFactor?: number | undefined;
  /** Memory that the data of each server may take. */
  readonly quotaBytes: number;
  /** The original cluster is permanently lost, and its clients continue with the restored one. */
  readonly replacesCluster: boolean;
  /** Leaves out the effects that wait. Neither they nor their `done` and `failed` commands will run. */
  readonly dropEffects?: boolean;
  readonly runtime: Pick<Runtime, 'randomBytes' | 'wallClock'>;
  /** Called when the backup is checked and writing begins. Its signal undoes the restore. */
  readonly interruption?: () => AbortSignal;
}

/** A server of the restored cluster. */
export interface RestoredServer extends Share {
  readonly nodeId: number;
  readonly address: string | undefined;
  readonly dataFolder: string;
}

/** The result of a restore. */
export interface Restored {
  readonly clusterId: string;
  readonly content: BackupContent;
  /** As in the backup, also if the effects were dropped. */
  readonly waiting: WaitingCounts;
  readonly servers: readonly RestoredServer[];
  /** The clock is before the backup's time or revisions, so revisions may be below those of an earlier restore. */
  readonly isClockBehind: boolean;
}

/** Clocks of two computers may differ by this much without a warning (ms). */
const CLOCK_SKEW_MS = 60_000;

/**
 * Makes the data folders of a new cluster from a backup, in memory for one block. It reads the backup twice: to check
 * and measure it, then to write it. A failure leaves nothing behind.
 */
export async function restoreBackup(options: RestoreBackupOptions): Promise<Restored> {
  const { file, dataFolder, nodeName, runtime } = options;
  await using input = await BackupInput.open(file);
  await using folders = new RestoreFolders();
  const places = options.servers?.map((address, at) => {
    return { nodeId: at + 1, address, dataFolder: join(dataFolder, String(at + 1)) };
  }) ?? [{ nodeId: options.nodeId ?? 1, address: undefined, dataFolder }];
  const nodes = [];
  for (const { nodeId, address, dataFolder: folder } of places) {
    nodes.push({ nodeId, addresses: address === undefined ? [] : [address], storage: await folders.open(folder) });
  }
  const now = runtime.wallClock();
  const work = new WaitingWork();
  const whole = await inspectBackup(work.counted(input.parts(dataFolder)), now);
  const dropsAny = options.dropEffects === true && work.counts.waitingEffects > 0;
  const parts = (): BackupParts => (dropsAny ? work.withoutEffects(input.parts()) : input.parts());
  // The shares and the report must not count what is dropped, which takes one more pass.
  const content = dropsAny ? await inspectBackup(parts(), now) : whole;
  const { head, groups } = content;
  const replicationFactor = options.replicationFactor ?? head.replicationFactor;
  const shares = planShares(
    new Map(
      groups.map(({ summary, restored }, at) => [
        summary.group,
        { ...restored, fileBytes: content.summary.groups[at]?.tenants?.bytes ?? 0 },
      ]),
    ),
    {
      servers: places.length,
      replicationFactor,
      quotaBytes: options.quotaBytes,
    },
  );
  const kind = head.hasDatabases === true ? 'databases' : head.hasTenants === true ? 'tenants' : 'stores';
  for (const { storage } of nodes) await markNewFolder(storage.catalog, kind);
  const servers = places.map((place, at) => ({ ...place, ...(shares[at] as Share) }));
  // Reading a stream may have taken long, and the floor must be as late as possible.
  const floor = revisionFloor(runtime.wallClock());
  const [first, ...others] = nodes;
  const clusterId = await restoreCluster({
    ...(first as NonNullable<typeof first>),
    others,
    runtime,
    replicationFactor,
    access: content.access,
    vshards: head.vshards,
    keyspaces: head.keyspaces,
    groups: restoredGroups(abortable(parts(), options.interruption?.()), {
      content,
      nowMs: now,
      floor,
      ...(head.hasTenants === true && { around: restoredTenants }),
      votersOf: (group) => servers.filter((server) => server.groups.includes(group)).map(({ nodeId }) => nodeId),
    }),
    level: restoredLevel(content),
    ...(nodeName === undefined ? {} : { nodeName }),
    ...(options.replacesCluster ? { replaces: head.clusterId } : {}),
  });
  folders.keep();
  const isClockBehind = now + CLOCK_SKEW_MS < head.time || groups.some(({ summary }) => summary.revision >= floor);
  return { clusterId, content, waiting: work.counts, servers, isClockBehind };
}

async function* abortable(
  parts: AsyncIterable<BackupPart>,
  signal: AbortSignal | undefined,
): AsyncGenerator<BackupPart, void, undefined> {
  for await (const part of parts) {
    if (signal?.aborted === true) throw aborted('interrupted; nothing was restored', { outcome: 'definite' });
    yield part;
  }
}
