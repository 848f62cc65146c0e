import { GROUP_OF_KEYS, originPair } from '@flotilla/backups/internal';
import { restoreCluster } from '@flotilla/cluster/internal';
import { invalidArgument, shown } from '@flotilla/errors/internal';
import { revisionFloor } from '@flotilla/kv/internal';
import {
  type BackupContent,
  type BackupPart,
  type BackupParts,
  inspectBackup,
  quotaBounds,
  restoredGroups,
} from '@flotilla/kv/internal/backup';
import type { RestoreProgress } from '@flotilla/protocol/internal';
import type { Runtime } from '@flotilla/runtime';
import { systemRuntime } from '@flotilla/runtime/system';
import { restoredTenants } from '@flotilla/tenants/internal';
import { markNewFolder } from '../server/folder-kind.js';
import { restoreMarks, withAddedPairs } from './added-pairs.js';
import { BackupInput } from './backup-input.js';
import { type ChosenPoint, lastCompleteText } from './chosen-point.js';
import { type KnownAccess, knownAccess, restoredAccess } from './known-access.js';
import { checkNotAborted, RestoreFolders } from './restore-folders.js';
import { openPlaces, placesOf, type RestorePlace } from './restore-places.js';
import { planShares, type Share } from './restore-shares.js';
import { type WaitingCounts, WaitingWork } from './waiting-work.js';

/** Options for `restoreBackup`. */
export interface RestoreBackupOptions {
  /** A file, `-` for standard input, or a point. */
  readonly source: string | ChosenPoint;
  /** An absolute path. Created if missing; must be empty. */
  readonly dataFolder: string;
  /** Addresses of servers that each get a share, in `dataFolder/1`, `dataFolder/2` and so on. */
  readonly servers?: readonly string[] | undefined;
  readonly nodeId?: number | undefined;
  readonly nodeName?: string | undefined;
  /** Default: as in the backup. */
  readonly replicationFactor?: number | undefined;
  /** Memory that the data of each server may take (default: by the memory of this computer; 0: no quota). */
  readonly quotaBytes?: number | undefined;
  /** The original cluster is permanently lost, and its clients and effects continue with the restored one. */
  readonly replacesCluster?: boolean | undefined;
  /** Leaves out the effects that wait. Neither they nor their `done` and `failed` commands will run. */
  readonly dropEffects?: boolean | undefined;
  /** Tokens from before the restore go on working, also those whose revocation the backup lacks. */
  readonly keepTokens?: boolean | undefined;
  /** Accepts a backup that lacks tenants. */
  readonly startLostTenantsEmpty?: boolean | undefined;
  readonly runtime: Pick<Runtime, 'randomBytes' | 'wallClock'>;
  readonly onProgress?: ((progress: RestoreProgress) => void) | undefined;
  /** Undoes the restore. */
  readonly signal?: AbortSignal | undefined;
  /** Called when the backup is checked and writing begins. Its signal takes the place of `signal`. */
  readonly interruption?: () => AbortSignal;
}

/** A server of the restored cluster. */
export interface RestoredServer extends Share, RestorePlace {}

/** The result of a restore. */
export interface Restored {
  readonly clusterId: string;
  readonly content: BackupContent;
  readonly access: KnownAccess;
  /** As in the backup, also if the effects were dropped. */
  readonly waiting: WaitingCounts;
  /** Whether effects wait until somebody resumes them. They also do if they were paused in the backup. */
  readonly pausesEffects: boolean;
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
  const { dataFolder, nodeName, runtime, signal } = options;
  const places = placesOf(options);
  await using input = await BackupInput.open(options.source);
  const read = (stage: RestoreProgress['stage'], spoolFolder?: string): BackupParts =>
    input.parts(
      (doneBytes, totalBytes) => {
        checkNotAborted(signal);
        options.onProgress?.({ stage, doneBytes, totalBytes });
      },
      spoolFolder === undefined ? undefined : () => spoolFolder,
    );
  await using folders = new RestoreFolders();
  const nodes = await openPlaces(places, folders);
  const now = runtime.wallClock();
  const work = new WaitingWork();
  const whole = await inspectBackup(work.counted(read('reading', dataFolder)), now);
  if (options.startLostTenantsEmpty !== true) checkHasAllTenants(whole, options.source);
  const dropsAny = options.dropEffects === true && work.counts.waitingEffects > 0;
  const parts = (stage: RestoreProgress['stage']): BackupParts =>
    dropsAny ? work.withoutEffects(read(stage)) : read(stage);
  // The shares and the report must not count what is dropped, which takes one more pass.
  const content = dropsAny ? await inspectBackup(parts('reading'), now) : whole;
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
      quotaBytes: (options.quotaBytes ?? localQuota('memory')) || Infinity,
    },
  );
  const kind = head.hasDatabases === true || head.hasTenants === true ? 'databases' : 'stores';
  for (const { storage } of nodes) await markNewFolder(storage.catalog, kind);
  const servers = places.map((place, at) => ({ ...place, ...(shares[at] as Share) }));
  const access = await knownAccess(content, options.source);
  // Reading a stream may have taken long, and the floor must be as late as possible.
  const floor = revisionFloor(runtime.wallClock());
  const [first, ...others] = nodes;
  const origin = typeof options.source === 'string' ? [] : [originPair(options.source.origin)];
  const isCopy = work.hasInstances && options.replacesCluster !== true;
  const written = withAddedPairs(parts('writing'), (group) => [
    ...(group === GROUP_OF_KEYS ? origin : []),
    ...(isCopy ? restoreMarks(head.vshards, group) : []),
  ]);
  const clusterId = await restoreCluster({
    ...(first as NonNullable<typeof first>),
    others,
    runtime,
    replicationFactor,
    access: restoredAccess(access, options.keepTokens === true, runtime.wallClock()),
    vshards: head.vshards,
    keyspaces: head.keyspaces,
    groups: restoredGroups(abortable(written, options.interruption?.() ?? signal), {
      content,
      nowMs: now,
      floor,
      ...(head.hasTenants === true && { around: restoredTenants }),
      votersOf: (group) => servers.filter((server) => server.groups.includes(group)).map(({ nodeId }) => nodeId),
    }),
    ...(nodeName === undefined ? {} : { nodeName }),
    ...(options.replacesCluster === true ? { replaces: head.clusterId } : {}),
  });
  folders.keep();
  const isClockBehind = now + CLOCK_SKEW_MS < head.time || groups.some(({ summary }) => summary.revision >= floor);
  return {
    clusterId,
    content,
    access,
    waiting: work.counts,
    pausesEffects: isCopy || work.hasCopies,
    servers,
    isClockBehind,
  };
}

/** A lacking tenant would begin anew, and give out its first invoice number again. */
function checkHasAllTenants({ summary }: BackupContent, source: string | ChosenPoint): void {
  const lacked = summary.tenants?.damaged ?? [];
  if (lacked.length === 0) return;
  const earlier = typeof source === 'string' ? '' : ` ${lastCompleteText(source.facts)}.`;
  const message =
    `the backup lacks ${lacked.length} of the tenants, such as ${shown(lacked[0])}, since no member had a good copy.` +
    `${earlier} To restore the others, add --start-lost-tenants-empty, or in a program startLostTenantsEmpty`;
  throw invalidArgument('from', message);
}

async function* abortable(
  parts: AsyncIterable<BackupPart>,
  signal: AbortSignal | undefined,
): AsyncGenerator<BackupPart, void, undefined> {
  for await (const part of parts) {
    checkNotAborted(signal);
    yield part;
  }
}

/** The quota that a server would have in place of this process, in bytes. */
export function localQuota(name: 'heap' | 'memory'): number {
  return quotaBounds(systemRuntime.memory?.(), undefined).find(({ quota }) => quota === name)?.limit ?? Infinity;
}
