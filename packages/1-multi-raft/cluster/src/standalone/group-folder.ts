import type { LogEngine, NodeStorage, RecoveredGroup } from '@flotilla/storage';
import { firstRoster, type Roster } from '../host/catalog/roster.js';
import { refuseOption } from '../host/options/option-checks.js';
import { type Applicant, rosterToFound, rosterToJoin, rosterToRestart } from './group-admission.js';
import { ONLY_GROUP } from './members.js';
import { readFolder, type StandaloneCatalog } from './standalone-catalog.js';

/** The folder of a RaftNode, after it was claimed. */
export interface GroupFolder extends StandaloneCatalog {
  readonly log: LogEngine;
  /** Undefined until a node that joins has been added. */
  readonly roster: Roster | undefined;
}

/**
 * Decides whether a RaftNode restarts, founds a group or joins one, and records that. A refusal changes nothing.
 * @throws InvalidConfig, StorageCorrupt, StorageFailed, IncompatibleVersion
 */
export async function openGroupFolder(storage: NodeStorage, applicant: Applicant): Promise<GroupFolder> {
  const { record, claim } = await readFolder(storage.catalog, applicant, applicant.runtime);
  if (record.groups.some(({ group, founders }) => group !== ONLY_GROUP || founders === undefined))
    refuseOption('storage', 'the folder belongs to a MultiRaft node; nothing was changed');
  const founders = record.groups[0]?.founders;
  let log = await storage.log(0);
  let stored = founders === undefined ? undefined : (record.roster ?? firstRoster(founders, false));
  if (stored === undefined) {
    // A folder of release 0.1.0 has a log, and nothing in its catalog.
    const groups = await log.recover();
    if (groups.length > 0) stored = firstRoster(applicant.members.keys(), false);
    log = recoveredLog(log, [...groups]);
  }
  const enter = applicant.join ? rosterToJoin : rosterToFound;
  const roster = await (stored === undefined ? enter(applicant) : rosterToRestart(applicant, stored));
  const catalog = await claim();
  if (roster !== undefined && roster !== record.roster) await saveRoster(catalog, roster);
  return { ...catalog, log, roster };
}

/** Saves the roster, and then the group if it is new: a folder that lists the group belongs to it. */
export async function saveRoster({ catalog, replicas }: StandaloneCatalog, roster: Roster): Promise<void> {
  await catalog.saveRoster(roster);
  await replicas.add(ONLY_GROUP, roster.founders, () => undefined);
}

/** An engine recovers once. This one hands on the groups that were found, and does not keep their entries. */
function recoveredLog(log: LogEngine, groups: RecoveredGroup[]): LogEngine {
  return {
    durability: log.durability,
    recover: () => Promise.resolve(groups.splice(0)),
    append: (batch) => log.append(batch),
    scrub: async (scrubber) => log.scrub?.(scrubber),
    watchDamage: (listener) => log.watchDamage?.(listener),
    ...(log.readEntries && { readEntries: log.readEntries.bind(log) }),
    stats: () => log.stats(),
    close: () => log.close(),
    [Symbol.asyncDispose]: () => log.close(),
  };
}
