import { resolve } from 'node:path';
import { sum } from '@flotilla/bytes/internal';
import { isEmptyAccess } from '@flotilla/cluster/internal';
import {
  type ChosenPoint,
  hasMachines,
  localQuota,
  type MachineSource,
  restoreBackup,
  type Restored,
  type RestoredMachines,
  restoreMachines,
} from '@flotilla/node/internal/server';
import { systemRuntime } from '@flotilla/runtime/system';
import { Command, Option } from 'commander';
import { accessJson, accessText } from '../backup/backup-access.js';
import { openSource, pointJson, pointLines, type PointOptions, withPointProgress } from '../backup/backup-point.js';
import { PLACE_HELP, withPointOptions } from '../backup/restore-flags.js';
import { contentText, statesText, warningsOf } from '../backup/backup-text.js';
import { interruption } from '../cli/connection.js';
import { wholeNumber } from '../cli/flag-values.js';
import { WITHOUT_ACCESS } from '../migrations/former-data.js';
import { byteSize } from '../output/numbers.js';
import { json, line, warn } from '../output/print.js';
import { printTable } from '../output/table.js';
import { CLOCK_BEHIND, TOKENS_END } from '../recovery/recovery-text.js';

interface RestoreOptions extends PointOptions {
  readonly dataFolder: string;
  readonly servers?: string;
  readonly quotaBytes?: number;
  readonly nodeId?: number;
  readonly nodeName?: string;
  readonly replicationFactor?: number;
  readonly replacesCluster?: boolean;
  readonly dropEffects?: boolean;
  readonly keepTokens?: boolean;
  readonly startLostTenantsEmpty?: boolean;
}

type Server = Restored['servers'][number];

/** `flotilla restore FILE`: the data folders of a new cluster, with the data of a backup. */
export function restoreCommand(): Command {
  return withPointOptions(new Command('restore'))
    .argument('<file>', `a backup, plain or gzip; - for standard input; or ${PLACE_HELP}`)
    .description("make the data folder of a new cluster's first server from a backup")
    .requiredOption('--data-folder <folder>', 'the folder to fill; it must be empty or missing')
    .addOption(
      new Option(
        '--servers <a,b,…>',
        'addresses of servers that each get a share of the data, in the subfolders 1, 2, …',
      ).conflicts(['nodeId', 'nodeName']),
    )
    .option(
      '--quota-bytes <size>',
      'memory that the data of each server may take (default: by the memory of this computer; 0: no quota)',
      wholeNumber(0),
    )
    .option('--node-id <id>', 'id of the server (default: 1)', wholeNumber(1))
    .option('--node-name <name>', 'name of the server, for people')
    .option('--replication-factor <count>', 'voters of each group (default: as in the backup)', wholeNumber(1, 9))
    .option('--replaces-cluster', 'the old cluster is gone for good: its clients and effects go on with this one')
    .option('--drop-effects', 'leave out the effects that wait in the backup, as for a copy for staging')
    .option('--keep-tokens', 'accept tokens from before the restore, also those that were revoked after the backup')
    .option('--start-lost-tenants-empty', 'accept a backup that lacks damaged tenants')
    .option('--json', 'print JSON')
    .action(async (file: string, options: RestoreOptions) => {
      const dataFolder = resolve(options.dataFolder);
      const source = await openSource(file, options);
      const servers = options.servers?.split(',');
      const given = { ...options, dataFolder, servers, runtime: systemRuntime, interruption };
      if (hasMachines(source)) {
        const restored = await withPointProgress(source, options, (onProgress) =>
          restoreMachines({ ...given, source, onProgress }),
        );
        return reportMachines(restored, source, dataFolder, options);
      }
      const restored = await withPointProgress(source, options, (onProgress) =>
        restoreBackup({ ...given, source, onProgress }),
      );
      report(restored, source, dataFolder, options);
    });
}

function effectsText({ waiting, pausesEffects }: Restored, { dropEffects }: RestoreOptions): string {
  const count = waiting.waitingEffects;
  const isDropped = count > 0 && dropEffects === true;
  const counted = `Waiting effects: ${count}${isDropped ? ', all dropped' : ''}.`;
  if (pausesEffects) return `${counted} No effect starts until you run: flotilla machine resume-effects`;
  return count === 0 || isDropped ? counted : `${counted} They run again, also if the original has run them.`;
}

function report(restored: Restored, source: string | ChosenPoint, dataFolder: string, options: RestoreOptions): void {
  const { clusterId, content, waiting, servers, isClockBehind } = restored;
  const { groups, keysWithLeases, expiredKeys } = content;
  const { state: access, timeMs: accessAtMs } = restored.access;
  const keys = sum(groups, (group) => group.restored.keys);
  const bytes = sum(groups, (group) => group.restored.keyBytes + group.restored.valueBytes);
  const { exactness, tenants } = content.summary;
  for (const warning of warningsOf(exactness, tenants)) warn(warning);
  warnAboutAccess(restored.access);
  if (isClockBehind) warn(CLOCK_BEHIND);
  const heapBytes = Math.max(...servers.map((server) => server.heapBytes));
  // Not refused: the server may have another heap than this process, and enlarges it to load its data.
  if (heapBytes > localQuota('heap')) {
    warn(
      `the keys of a server take about ${byteSize(heapBytes)} of heap, and the heap of this process ` +
        `allows ${byteSize(localQuota('heap'))}. A server with such a heap refuses writes: raise --max-old-space-size`,
    );
  }
  if (options.json === true) {
    const leftOut = { keysWithLeases, expiredKeys };
    return json({
      clusterId,
      dataFolder,
      keys,
      bytes,
      exactness,
      ...(tenants && { tenants }),
      ...waiting,
      droppedEffects: options.dropEffects === true ? waiting.waitingEffects : 0,
      pausesEffects: restored.pausesEffects,
      leftOut,
      isClockBehind,
      servers,
      access: accessJson(access),
      accessAtMs,
      ...pointJson(source),
    });
  }
  for (const text of pointLines(source)) line(text);
  line(`${dataFolder}: ${contentText({ keys, bytes, ...(tenants && { tenants }) }, groups.length)}`);
  line(effectsText(restored, options));
  if (waiting.waitingMessages > 0)
    line(`Waiting messages: ${waiting.waitingMessages}. They arrive once the cluster runs.`);
  printAccess(restored.access, options);
  if (keysWithLeases > 0) {
    line(
      `Left out: ${keysWithLeases} ${keysWithLeases === 1 ? 'key with a lease' : 'keys with leases'}. Owners of locks and registrations create them again.`,
    );
  }
  if (expiredKeys > 0)
    line(`Left out: ${expiredKeys} ${expiredKeys === 1 ? 'key that has' : 'keys that have'} expired.`);
  if (tenants === undefined)
    line('If the cluster ran state machines, its servers are your program: flotilla serve cannot run them.');
  else line('Its members are your program, with the same databases.');
  printServers(restored, options, ['MEMORY', ({ memoryBytes }) => memoryBytes]);
}

function reportMachines(
  restored: RestoredMachines,
  source: MachineSource,
  dataFolder: string,
  options: RestoreOptions,
): void {
  const { clusterId, access, servers } = restored;
  const { states } = source.machines;
  const bytes = sum(states, (state) => state.bytes);
  warnAboutAccess(access);
  if (options.json === true) {
    const ofAccess = { access: accessJson(access.state), accessAtMs: access.timeMs };
    return json({
      clusterId,
      dataFolder,
      kind: 'machines',
      bytes,
      exactness: 'exact',
      servers,
      ...ofAccess,
      ...pointJson(source),
    });
  }
  for (const text of pointLines(source)) line(text);
  line(`${dataFolder}: ${statesText(source.machines)}`);
  printAccess(access, options);
  line('Its members are your program, with the same state machine.');
  const bytesOn = ({ groups }: Server): number =>
    sum(states, (state) => (groups.includes(state.group) ? state.bytes : 0));
  printServers(restored, options, ['SIZE', bytesOn]);
}

function warnAboutAccess({ state, timeMs, isNewest }: Restored['access']): void {
  if (state === undefined) warn(WITHOUT_ACCESS);
  if (isNewest) return;
  const time = new Date(timeMs).toISOString();
  warn(`the points after ${time} cannot be read, perhaps for their key. Repeat what was revoked or removed since`);
}

function printAccess({ state, timeMs }: Restored['access'], { keepTokens }: RestoreOptions): void {
  if (state === undefined) return;
  if (!isEmptyAccess(state))
    line(`Restored ${accessText(state)}. Repeat what was revoked or removed after ${new Date(timeMs).toISOString()}.`);
  if (state.keys.size > 0 && keepTokens !== true) line(TOKENS_END);
}

function printServers(
  { clusterId, servers }: RestoredMachines,
  options: RestoreOptions,
  [sizeTitle, sizeOf]: [string, (server: Server) => number],
): void {
  if (options.servers === undefined) {
    line(
      `Start the first server of cluster ${clusterId} with it, then others with empty folders, existingCluster (--existing-cluster), and this one as seed.`,
    );
    return;
  }
  const rows = servers.map((server) => {
    return [server.nodeId, server.address ?? '', server.groups.length, byteSize(sizeOf(server)), server.dataFolder];
  });
  printTable(['NODE', 'ADDRESS', 'GROUPS', sizeTitle, 'FOLDER'], rows);
  line(`Move each folder to its server, and start them all at these addresses. They are cluster ${clusterId}.`);
}
