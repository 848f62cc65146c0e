import { resolve } from 'node:path';
import {
  check,
  checkOptionNames,
  checkOptions,
  FLAG,
  FUNCTION,
  invalidArgument,
  LIST,
  PATH,
  POSITIVE,
  type Rules,
  SIGNAL,
  TEXT,
  WHOLE,
} from '@flotilla/errors/internal';
import type { BackupPoint, Exactness, PointChoice, RestoreProgress } from '@flotilla/protocol/internal';
import { systemRuntime } from '@flotilla/runtime/system';
import { parsePath } from '../files/parse-path.js';
import { choosePoint, fileAt, LOCATION, POINT_OPTION_NAMES } from './chosen-point.js';
import { restoreBackup, type RestoredServer } from './restore-backup.js';
import { hasMachines, restoreMachines } from './restore-machines.js';

/** Options for `restore`. */
export interface RestoreOptions extends PointChoice {
  /** The folder or the URL of the bucket that the option `backups` names, or a backup file. */
  readonly from: string | URL;
  /** The data folder of the new cluster's first member. It must be empty or missing. */
  readonly folder: string;
  /** The addresses of up to 64 members that each get a share of the data, in the subfolders 1, 2 and so on. */
  readonly servers?: readonly string[] | undefined;
  /** The id of the first member (default 1). Not with `servers`. */
  readonly nodeId?: number | undefined;
  /** The name of the first member. Not with `servers`. */
  readonly nodeName?: string | undefined;
  /** The voters of each group, from 1 to 9 (default: as in the backup). */
  readonly replicationFactor?: number | undefined;
  /** The memory that the data of each member may take (default: by the memory of this computer; 0: no quota). */
  readonly quotaBytes?: number | undefined;
  /** The old cluster is gone for good. Its running clients and its effects go on with the restored one. */
  readonly replacesCluster?: boolean | undefined;
  /** Leaves out the effects that wait in the backup, as for a copy for staging. */
  readonly dropEffects?: boolean | undefined;
  /**
   * Tokens from before the restore go on working, also those that were revoked after `accessAtMs`. By default all of
   * them are refused, and clients with a token function fetch new ones.
   */
  readonly keepTokens?: boolean | undefined;
  /** Accepts a backup that lacks damaged tenants. They are missing until you copy them in. */
  readonly startLostTenantsEmpty?: boolean | undefined;
  readonly onProgress?: ((progress: RestoreProgress) => void) | undefined;
  /** An abort removes all that the restore has written. */
  readonly signal?: AbortSignal | undefined;
}

/** What `restore` has made. */
export interface RestoreResult {
  /** The id of the new cluster. */
  readonly clusterId: string;
  /** The time of the point, or the time at which a backup file was begun, in ms since 1970. */
  readonly backupAtMs: number;
  /**
   * The time of the token keys and revocations. Repeat what was removed or revoked later. With automatic backups, it is
   * that of the newest point that could be read, whichever point has the data.
   */
  readonly accessAtMs: number;
  /** Undefined for a backup file. */
  readonly point: BackupPoint | undefined;
  readonly exactness: Exactness;
  /** The keys of the tenants of which no member had a good copy. The tenant without a key is null. */
  readonly lackedTenants: readonly (string | null)[];
  /** The effects that wait in the backup. They run after `resumeEffects`, unless `dropEffects` was given. */
  readonly waitingEffects: number;
  readonly waitingMessages: number;
  /** The clock of this computer is before the backup, so revisions may be below those of an earlier restore. */
  readonly isClockBehind: boolean;
  readonly servers: readonly {
    readonly nodeId: number;
    readonly address: string | undefined;
    readonly folder: string;
  }[];
}

const RULES: Rules = {
  servers: {
    must: 'be a list of addresses',
    holds: (value) => LIST.holds(value) && (value as unknown[]).every(TEXT.holds),
  },
  nodeId: POSITIVE,
  nodeName: TEXT,
  replicationFactor: {
    must: 'be an integer from 1 to 9',
    holds: (value) => POSITIVE.holds(value) && Number(value) <= 9,
  },
  quotaBytes: WHOLE,
  replacesCluster: FLAG,
  dropEffects: FLAG,
  keepTokens: FLAG,
  startLostTenantsEmpty: FLAG,
  onProgress: FUNCTION,
  signal: SIGNAL,
};

/**
 * Makes the data folder of a new cluster from a backup, as `flotilla restore` does. A failure leaves nothing behind.
 * Start the first member with that folder, and the other members with empty folders and `existingCluster`. Without
 * `replacesCluster`, no effect starts until a client calls `resumeEffects`.
 *
 * @throws {FlotillaError} InvalidArgument, InvalidConfig, StorageCorrupt, QuotaExceeded, Aborted, and the errors of a
 * disk or a bucket
 * @example
 * import { restore } from 'flotilla';
 *
 * const { backupAtMs } = await restore({ from: '/mnt/backups', at: '2027-01-03T14:04Z', folder: 'data' });
 */
export async function restore(options: RestoreOptions): Promise<RestoreResult> {
  checkOptionNames(options, ['from', 'folder', ...POINT_OPTION_NAMES, ...Object.keys(RULES)]);
  checkOptions(options, RULES);
  const { from, folder, signal } = options;
  check('from', from, LOCATION);
  check('folder', folder, PATH);
  if (options.servers !== undefined && (options.nodeId ?? options.nodeName) !== undefined) {
    throw invalidArgument('servers', 'servers cannot be given together with nodeId or nodeName');
  }
  const dataFolder = resolve(parsePath(folder, 'folder'));
  const source = (await fileAt(from, options)) ?? (await choosePoint(from, options, { signal }));
  if (hasMachines(source)) {
    const { clusterId, access, servers } = await restoreMachines({
      ...options,
      source,
      dataFolder,
      runtime: systemRuntime,
    });
    return {
      clusterId,
      backupAtMs: source.facts.timeMs,
      accessAtMs: access.timeMs,
      point: source.facts,
      exactness: 'exact',
      lackedTenants: [],
      waitingEffects: 0,
      waitingMessages: 0,
      isClockBehind: false,
      servers: servers.map(publicServer),
    };
  }
  const restored = await restoreBackup({ ...options, source, dataFolder, runtime: systemRuntime });
  const { head, summary } = restored.content;
  return {
    clusterId: restored.clusterId,
    backupAtMs: head.time,
    accessAtMs: restored.access.timeMs,
    point: typeof source === 'string' ? undefined : source.facts,
    exactness: summary.exactness,
    lackedTenants: summary.tenants?.damaged ?? [],
    ...restored.waiting,
    isClockBehind: restored.isClockBehind,
    servers: restored.servers.map(publicServer),
  };
}

function publicServer({ nodeId, address, dataFolder }: RestoredServer): RestoreResult['servers'][number] {
  return { nodeId, address, folder: dataFolder };
}
