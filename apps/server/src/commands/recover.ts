import { appendFile, stat } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { ClusterRecovery, type ClusterRecoveryReport } from '@flotilla/cluster/internal';
import { invalidArgument } from '@flotilla/errors/internal';
import { revisionAfterLoss, revisionFloor } from '@flotilla/kv/internal';
import { systemRuntime } from '@flotilla/runtime/system';
import { openNodeStorage } from '@flotilla/storage-node';
import { Command } from 'commander';
import { PLACE_HELP, SECRETS_HELP } from '../backup/restore-flags.js';
import { confirmed, json, line, printResult, warn } from '../output/print.js';
import { groupsIn } from '../recovery/recovered-groups.js';
import { CLOCK_BEHIND, recoveryText, TOKENS_END } from '../recovery/recovery-text.js';
import { savedAccessIn } from '../recovery/saved-access.js';
import { refuseIfClusterLives } from '../recovery/running-members.js';

/** In the data folder: a line of JSON for each recovery. */
const LOG_FILE = 'recoveries.log';

interface RecoverCommandOptions {
  readonly dataFolder: string;
  readonly yes?: boolean;
  readonly startLostGroupsEmpty?: boolean;
  readonly keepTokens?: boolean;
  readonly backups?: string;
  readonly othersAreGone?: boolean;
  readonly json?: boolean;
}

/** `flotilla recover`: one stopped server becomes the whole cluster, when the majority is gone for good. */
export function recoverCommand(): Command {
  return new Command('recover')
    .description('make one stopped server the whole cluster, when the majority is gone for good')
    .requiredOption('--data-folder <folder>', 'data folder of the server; nothing may run on it')
    .option('--yes', 'do it; without it, show what would happen and what may be lost, and ask')
    .option('--start-lost-groups-empty', 'start groups empty if this server has no replica of them')
    .option('--backups <place>', `${PLACE_HELP}: keys and certificates that they know to be gone stay so`)
    .option('--keep-tokens', 'accept tokens from before the recovery, also those whose revocation this server missed')
    .option('--others-are-gone', 'do not dial the other members first, since other servers have their addresses now')
    .option('--json', 'print JSON')
    .addHelpText('after', SECRETS_HELP)
    .action((options: RecoverCommandOptions) => recover({ ...options, dataFolder: resolve(options.dataFolder) }));
}

async function recover(options: RecoverCommandOptions): Promise<void> {
  const { dataFolder, startLostGroupsEmpty = false } = options;
  await using storage = await openStoppedStorage(dataFolder);
  await using recovered = await groupsIn(dataFolder, storage.catalog);
  const { groups, folders } = recovered;
  const recovery = await ClusterRecovery.open({
    storage,
    runtime: systemRuntime,
    stateMachine: groups.stateMachine,
    folders,
  });
  const { report } = recovery;
  // --yes recovers anyway: the folder may be an older copy of a cluster of one.
  if (recovery.isAlone && options.yes !== true) {
    printResult(options, { recovered: false, clusterId: report.clusterId, node: report.node.id }, [
      `Node ${report.node.id} is the whole cluster already; there is nothing to do.`,
      'If this folder is an older copy, add --yes, so that no revision or fencing token is used twice.',
    ]);
    return;
  }
  const { backups } = options;
  const savedAccess =
    backups === undefined ? undefined : await savedAccessIn(backups, report.clusterId, options.json === true);
  if (options.othersAreGone !== true) await refuseIfClusterLives(report);
  if (options.json !== true) process.stdout.write(`${recoveryText(report, dataFolder)}\n`);
  if (options.json !== true && recovery.hasTokenKeys && options.keepTokens !== true) line(TOKENS_END);
  if (!(await confirmed('Recover the cluster from this node alone?', options))) {
    if (options.json === true) json({ recovered: false, ...reportJson(report) });
    return;
  }
  const floor = revisionFloor(systemRuntime.wallClock());
  let highest = 0;
  const clusterId = await recovery.recover({
    startLostGroupsEmpty,
    keepTokens: options.keepTokens,
    savedAccess,
    replayed: (group) => {
      const store = groups.machine(group)?.store;
      highest = Math.max(highest, store?.revision ?? 0);
      store?.skipTo(revisionAfterLoss(store.revision, floor));
      // The group's snapshot is written next, and the other groups need the memory.
      groups.drop(group);
    },
  });
  const isClockBehind = highest >= floor;
  if (isClockBehind) warn(CLOCK_BEHIND);
  const entry = {
    time: new Date(systemRuntime.wallClock()).toISOString(),
    recoveredAs: clusterId,
    ...reportJson(report),
  };
  await appendFile(join(dataFolder, LOG_FILE), `${JSON.stringify(entry)}\n`);
  printResult(options, { recovered: true, recoveredAs: clusterId, isClockBehind, ...reportJson(report) }, [
    `Node ${report.node.id} is the whole cluster now; its id is ${clusterId}.`,
    'Start the server as before. Then start others with empty data folders, existingCluster (--existing-cluster), and this one among their seeds.',
  ]);
}

function reportJson({ clusterId, node, others, groups }: ClusterRecoveryReport): Readonly<Record<string, unknown>> {
  const lost = groups.filter(({ role }) => role === 'none');
  return {
    clusterId,
    node: node.id,
    forgotten: others.map(({ id }) => id),
    lostVshards: lost.flatMap(({ vshards }) => vshards),
    groups: groups.map((group) => ({ ...group, vshards: group.vshards.length })),
  };
}

/**
 * Opens the existing data folder of a stopped server.
 *
 * @throws InvalidArgument if it is not a data folder; StorageLocked while a server runs on it; StorageCorrupt,
 * StorageFailed
 */
export async function openStoppedStorage(folder: string): ReturnType<typeof openNodeStorage> {
  try {
    await stat(join(folder, 'identity'));
  } catch (cause) {
    const reason = `${folder} is not the data folder of a server: ${(cause as Error).message}`;
    throw invalidArgument('dataFolder', reason, { cause });
  }
  return await openNodeStorage({ folder, runtime: systemRuntime });
}
