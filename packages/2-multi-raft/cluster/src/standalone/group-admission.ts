import type { FlotillaError } from '@flotilla/errors';
import { delay } from '@flotilla/runtime';
import { firstRoster, membersIn, mergeRosters, type Roster } from '../host/catalog/roster.js';
import { unknownIncarnation } from '../host/errors.js';
import { refuseOption } from '../host/options/option-checks.js';
import { probeMembers, type Prober } from './member-probe.js';
import { clusterIdFromText, clusterIdOf } from './members.js';

/** Wait between two rounds of probes (ms). */
export const PROBE_PAUSE_MS = 200;
/** How long a member whose list has news asks the others, which may be starting too (ms). */
export const CONFIRM_MS = 2_000;

/** The options of a RaftNode that say which group it belongs to. */
export interface Applicant extends Prober {
  readonly clusterId: string | undefined;
  readonly join: boolean;
  readonly exactlyOnce: boolean;
}

/** The id in the hellos. Members with sessions and without must never connect: they read the same log differently. */
export function groupClusterId(configured: string | undefined, { founders, hasSessions }: Roster): string {
  const clusterId = configured ?? clusterIdOf(founders);
  return hasSessions ? clusterIdFromText(`${clusterId} with sessions`) : clusterId;
}

/**
 * The roster with which an empty folder founds a group.
 * @throws InvalidConfig if a listed member runs in another group
 */
export async function rosterToFound(applicant: Applicant): Promise<Roster> {
  const own = firstRoster(applicant.members.keys(), applicant.exactlyOnce);
  for (const { id, roster } of await probeMembers(applicant)) {
    if (!applicant.members.has(id)) continue;
    checkFits(applicant, roster);
    if (roster.founders.join() === own.founders.join()) continue;
    refuseOption(
      'members',
      `${secondGroup(id, roster.founders)}. To add this member to that group, start it with join: true, and call ` +
        'addMember on a member',
    );
  }
  return own;
}

/**
 * The roster of the group that has added this node; undefined if none of the listed members knows of that yet.
 * @throws InvalidConfig if it can never join
 */
export async function rosterToJoin(applicant: Applicant): Promise<Roster | undefined> {
  const { id } = applicant;
  const answers = await probeMembers(applicant);
  for (const { roster, voters, clusterId, id: member } of answers) {
    checkFits(applicant, roster);
    if (clusterId !== groupClusterId(applicant.clusterId, roster))
      refuseOption('clusterId', `member ${member} has another one. Give all members the same`);
    if (!voters.includes(id) && !roster.founders.includes(id)) continue;
    refuseOption(
      'id',
      `member ${id} votes in the group already, and this folder is empty. Start it under a new id, and call ` +
        `replaceMember(${id}, newId, address) on a member`,
    );
  }
  return answers.find(({ roster }) => roster.addresses.has(id))?.roster;
}

/**
 * The roster with which a used folder restarts. The folder decides who the members are. A list that disagrees with it
 * is refused, since editing the list changes nothing, and a quorum of other members need not have the acknowledged
 * commands (thesis, section 4.1).
 *
 * @throws InvalidConfig
 */
export async function rosterToRestart(applicant: Applicant, stored: Roster): Promise<Roster> {
  const { runtime, stopping } = applicant;
  const given = [...applicant.members.keys()].sort((a, b) => a - b);
  const explainsList = ({ founders, index, addresses }: Roster): boolean =>
    index === 0
      ? founders.join() === given.join()
      : applicant.join || given.every((id) => founders.includes(id) || addresses.has(id));
  let roster = stored;
  checkFits(applicant, roster);
  // The members may have changed while this one was down.
  const deadline = runtime.now() + CONFIRM_MS;
  while (!explainsList(roster) && runtime.now() < deadline) {
    await delay(runtime, PROBE_PAUSE_MS, stopping);
    for (const other of await probeMembers(applicant)) {
      const isSameGroup = other.clusterId === groupClusterId(applicant.clusterId, stored);
      if (isSameGroup) roster = mergeRosters(roster, other.roster);
    }
  }
  checkFits(applicant, roster);
  if (explainsList(roster)) return roster;
  return refuseOption(
    'members',
    `${editedList(membersIn(roster), given)}. Start with the same ids as before (addresses may change), then call ` +
      'addMember, removeMember or replaceMember. A new member starts with an empty folder and join: true',
  );
}

/** Why a used folder refuses a list of members. */
export function editedList(members: readonly number[], given: readonly number[]): string {
  return (
    `the folder belongs to a group with the members ${members.join(', ')}, and ${given.join(', ')} were given. ` +
    'Other members would lose acknowledged commands'
  );
}

/** Why an empty folder founds no group. @param founders Undefined if `member` does not know them */
export function secondGroup(member: number, founders: readonly number[] | undefined): string {
  const by = founders?.join(', ') ?? 'other members';
  return `member ${member} runs in a group that was founded by ${by}, and this empty folder would found another`;
}

function checkFits({ id, exactlyOnce }: Applicant, { removed, hasSessions }: Roster): void {
  if (removed.includes(id)) refuseOption('id', wasRemoved(id));
  if (hasSessions === exactlyOnce) return;
  refuseOption(
    'exactlyOnce',
    `the group was founded with exactlyOnce: ${hasSessions}, which decides the format of its log and cannot change`,
  );
}

/** The error that stops a member which learns of its removal. */
export function memberRemoved(id: number): FlotillaError {
  return unknownIncarnation(id, wasRemoved(id));
}

export function wasRemoved(id: number): string {
  return `member ${id} was removed from the group, and its id is not used again. A new member needs a new id and an empty folder`;
}
