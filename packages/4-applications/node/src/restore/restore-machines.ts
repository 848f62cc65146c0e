import { MACHINE_BACKUPS_LEVEL, type MachinePoint } from '@flotilla/backups/internal';
import { decode, sum } from '@flotilla/bytes/internal';
import { ACCESS_STATE, restoreCluster, type RestoreClusterOptions, withoutSessions } from '@flotilla/cluster/internal';
import { markFolder } from '../server/folder-kind.js';
import type { ChosenPoint } from './chosen-point.js';
import { knownAccess, restoredAccess } from './known-access.js';
import type { RestoreBackupOptions, Restored, RestoredServer } from './restore-backup.js';
import { checkNotAborted, RestoreFolders } from './restore-folders.js';
import { openPlaces, placesOf } from './restore-places.js';
import { planShares, type Share } from './restore-shares.js';

/** A point of a cluster of state machines over bytes. */
export interface MachineSource extends ChosenPoint {
  readonly machines: MachinePoint;
}

export type RestoredMachines = Pick<Restored, 'clusterId' | 'access' | 'servers'>;

type MachineOptions = RestoreBackupOptions & { readonly source: MachineSource };

/** Only the machine knows how much memory its state takes. */
const NO_PAIRS = { keys: 0, keyBytes: 0, valueBytes: 0 };

export function hasMachines(source: string | ChosenPoint): source is MachineSource {
  return typeof source !== 'string' && source.machines !== undefined;
}

/**
 * Like `restoreBackup`. It needs no code of the machine: the states become snapshots, which the first start restores.
 * It reads the point once.
 */
export async function restoreMachines(options: MachineOptions): Promise<RestoredMachines> {
  const { source, runtime, nodeName } = options;
  const { head, states, access: stored } = source.machines;
  const places = placesOf(options);
  const replicationFactor = options.replicationFactor ?? head.replicationFactor;
  const sizes = new Map(states.map(({ group, bytes }) => [group, { ...NO_PAIRS, fileBytes: bytes }]));
  const shares = planShares(sizes, { servers: places.length, replicationFactor, quotaBytes: Infinity });
  const servers = places.map((place, at) => ({ ...place, ...(shares[at] as Share) }));
  const access = await knownAccess({ head, access: stored && decode(ACCESS_STATE, stored) }, source);
  await using folders = new RestoreFolders();
  const nodes = await openPlaces(places, folders);
  for (const { storage } of nodes) await markFolder(storage.catalog, 'bytes');
  const [first, ...others] = nodes;
  const clusterId = await restoreCluster({
    ...(first as NonNullable<typeof first>),
    others,
    runtime,
    replicationFactor,
    access: restoredAccess(access, options.keepTokens === true, runtime.wallClock()),
    level: MACHINE_BACKUPS_LEVEL,
    metadataStateMachine: source.machines.recordAfter(source.origin),
    vshards: head.vshards,
    groups: restoredStates(options, servers),
    ...(nodeName === undefined ? {} : { nodeName }),
    ...(options.replacesCluster === true ? { replaces: head.clusterId } : {}),
  });
  folders.keep();
  return { clusterId, access, servers };
}

async function* restoredStates(
  options: MachineOptions,
  servers: readonly RestoredServer[],
): RestoreClusterOptions['groups'] {
  const { states } = options.source.machines;
  const [signal, totalBytes] = [options.interruption?.() ?? options.signal, sum(states, ({ bytes }) => bytes)];
  let doneBytes = 0;
  async function* counted(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, undefined> {
    for await (const chunk of chunks) {
      checkNotAborted(signal);
      options.onProgress?.({ stage: 'writing', doneBytes: (doneBytes += chunk.length), totalBytes });
      yield chunk;
    }
  }
  for (const stored of states) {
    yield {
      group: stored.group,
      // An engine may remember the index of its last command, so the log goes on from there.
      position: stored,
      voters: servers.filter(({ groups }) => groups.includes(stored.group)).map(({ nodeId }) => nodeId),
      state: { read: () => withoutSessions(counted(stored.read())), release: () => undefined },
    };
  }
}
