import type { LogEngine, NodeStorage } from '@flotilla/storage';
import { firstRoster, type Roster } from '../host/catalog/roster.js';
import { refuseOption } from '../host/options/option-checks.js';
import { inspectLogWithoutCatalog } from '../migrations/log-without-catalog.js';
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
    const found = await inspectLogWithoutCatalog(log);
    if (found.hasGroup) stored = firstRoster(applicant.members.keys(), false);
    log = found.log;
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
