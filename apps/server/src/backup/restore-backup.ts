import { mkdir, readdir } from 'node:fs/promises';
import { type PinnedSnapshot, restoreCluster, SessionStateMachine } from '@flotilla/cluster';
import { FlotillaError } from '@flotilla/errors';
import { type BackupPart, RestoredState } from '@flotilla/kv/backup';
import type { StoredPair } from '@flotilla/kv/protocol';
import { systemRuntime } from '@flotilla/runtime/system';
import { openNodeStorage, storageError } from '@flotilla/storage-node';
import { type BackupSummary, backupParts, inspectBackup } from './backup-summary.js';

/** How a backup is restored. */
export interface RestoreBackupOptions {
  readonly file: string;
  /** Created if missing; must be empty. */
  readonly dataFolder: string;
  readonly nodeId?: number | undefined;
  readonly nodeName?: string | undefined;
  /** As in the backup unless given. */
  readonly replicationFactor?: number | undefined;
  /** The original cluster is permanently lost, and its clients continue with the restored one. */
  readonly replacesCluster: boolean;
}

/** Names that a data folder may have before it is used: a file system's own, and what an interrupted restore left. */
const HARMLESS: ReadonlySet<string> = new Set([
  'lost+found',
  'lock',
  'lock.owner',
  'lock.question',
  'identity',
  'catalog',
  'snapshots',
]);

/**
 * Makes the data folder of a server from a backup, after all of that was checked. Resolves with the id of the new
 * cluster.
 */
export async function restoreBackup(
  options: RestoreBackupOptions,
): Promise<{ readonly clusterId: string; readonly summary: BackupSummary }> {
  const { file, dataFolder, nodeId, nodeName, replacesCluster } = options;
  const { head, summary } = await inspectBackup(file);
  await checkFolder(dataFolder);
  await using storage = await openNodeStorage({ folder: dataFolder, runtime: systemRuntime });
  const clusterId = await restoreCluster({
    storage,
    runtime: systemRuntime,
    replicationFactor: options.replicationFactor ?? head.replicationFactor,
    vshards: head.vshards,
    groups: groupStates(backupParts(file)),
    ...(nodeId === undefined ? {} : { nodeId }),
    ...(nodeName === undefined ? {} : { nodeName }),
    ...(replacesCluster ? { replaces: head.clusterId } : {}),
  });
  return { clusterId, summary };
}

/** @throws InvalidArgument for a folder with something else in it; StorageFailed */
async function checkFolder(folder: string): Promise<void> {
  let names: readonly string[];
  try {
    await mkdir(folder, { recursive: true, mode: 0o700 });
    names = await readdir(folder);
  } catch (error) {
    throw storageError('open', folder, error);
  }
  const foreign = names.find((name) => !HARMLESS.has(name));
  if (foreign === undefined) return;
  const reason = `${folder} is not empty: it holds ${foreign}. Restore into an empty folder`;
  throw new FlotillaError('InvalidArgument', { message: reason, details: { argument: 'dataFolder', reason } });
}

/**
 * The state of each group, in the form in which servers store it. Each is streamed from the file, so it must be read to
 * its end.
 */
async function* groupStates(
  parts: AsyncGenerator<BackupPart, void, undefined>,
): AsyncGenerator<{ readonly group: number; readonly state: PinnedSnapshot }, void, undefined> {
  // Behind the head.
  await parts.next();
  let next = await parts.next();
  async function* pairs(): AsyncGenerator<readonly StoredPair[], void, undefined> {
    for (next = await parts.next(); next.done !== true && next.value.kind === 'pairs'; next = await parts.next()) {
      yield next.value.pairs;
    }
  }
  while (next.done !== true && next.value.kind === 'group') {
    const { group, revision } = next.value;
    yield { group, state: new SessionStateMachine(new RestoredState(revision, pairs())).snapshot() };
  }
}
