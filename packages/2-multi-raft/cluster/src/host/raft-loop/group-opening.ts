import type { GroupWrite, LogEngine, RecoveredGroup } from '@flotilla/storage';
import { abortable } from '../async/waits.js';
import type { GroupSpec } from '../group-set/group-set.js';
import { checkLog, type ExpectedLog } from '../log/recovery.js';
import { openReplica, type RestoredReplica, restoreReplica } from '../snapshot/restored-replica.js';
import type { Snapshots } from '../snapshot/snapshots.js';

/**
 * Recovers log and snapshots, restores the state machines, and opens the groups. A group whose stored state is damaged
 * is opened as stopped, and the others run.
 *
 * @throws StorageFailed, StorageCorrupt or IncompatibleVersion if the whole log or store cannot be read; InvalidConfig
 * if a machine does not fit its log; Shutdown as soon as the loop stops, after which nothing is written or opened
 */
export async function openGroups(
  specs: readonly GroupSpec[],
  expected: ExpectedLog,
  log: LogEngine,
  snapshots: Snapshots,
): Promise<void> {
  const { files, disk, context } = snapshots;
  const { groups, signal } = context;
  const found = new Map<number, RecoveredGroup>();
  for (const group of await abortable(signal, () => log.recover())) found.set(group.group, group);
  checkLog(found, expected);
  await abortable(signal, () => files.load());
  const withFolder = (await context.machineFolders?.list()) ?? [];
  const unrestored = specs
    .toSorted((a, b) => a.group - b.group)
    .map((spec) => {
      const [machine, stored] = [groups.newStateMachine(spec.group), found.get(spec.group)];
      // A replica that is on disk already cannot return to its former machine, so a peer must rebuild it.
      const unfit = stored !== undefined && !withFolder.includes(spec.group) ? machine.checkReplay?.(stored) : 0;
      return [spec, machine, stored, unfit ?? 0] as const;
    });
  const replicas: RestoredReplica[] = [];
  for (const [spec, machine, stored] of unrestored) {
    replicas.push(await restoreReplica(snapshots, spec, machine, stored, files.newest.get(spec.group)));
  }
  // The removal of an unlisted group was interrupted, and is finished now.
  const listed = new Set(specs.map((spec) => spec.group));
  const writes = [...found.values()]
    .filter(({ group }) => !listed.has(group))
    .flatMap((each): GroupWrite[] => groups.keptVotes?.recovered(each) ?? [{ group: each.group, removed: true }]);
  const leftovers = new Set([...writes.map(({ group }) => group), ...files.newest.keys(), ...withFolder]);
  for (const { plan } of replicas) if (plan?.repair !== undefined) writes.push(plan.repair);
  signal.throwIfAborted();
  if (writes.length > 0) await log.append(writes);
  for (const group of leftovers) {
    if (listed.has(group)) continue;
    await files.removeAll(group);
    // A folder that stays harms no other group, and a new replica of its own group clears it first.
    await disk.remove(group).catch(context.failed);
  }
  for (const replica of replicas) openReplica(snapshots, replica);
  // A new replica could not apply such an entry either, so it gets a snapshot.
  for (const [{ group: id }, , , unfit] of unrestored) {
    const group = groups.set.get(id);
    if (group?.state === 'running') group.log.compact(unfit);
  }
}
