import { type ClusterState, isWorking, leaderOf } from '@flotilla/console/run/cluster-state';
import type { ProcessState } from '@flotilla/console/run/run-event';

/** Describes whether a cluster can serve requests now. */
export interface Availability {
  /** `all`: all keys can be read and written. `some`, `none`: until a repair or an election. `lost`: never again. */
  readonly kind: 'all' | 'some' | 'none' | 'lost';
  readonly says: string;
  readonly more: string;
}

/**
 * Computers that lost their disk and were not replaced: they are still voters of a group, but hold none of its data.
 */
export function lostComputers({ nodes, members }: ClusterState): readonly string[] {
  const lost = new Set<string>();
  for (const { voters } of members.values()) {
    for (const voter of voters) {
      const name = computerOf(voter);
      // A computer with other replicas has its disk: it has only not applied a split yet.
      if (name !== voter || (nodes.get(name)?.replicas.size ?? 0) === 0) lost.add(name);
    }
  }
  return [...lost].sort();
}

/**
 * Says what can be written, which is what a group has a leader for: a leader without a majority steps down within a
 * second.
 *
 * @param lost Computers whose disk was emptied and whose place is not filled
 */
export function availabilityOf(state: ClusterState, lost: readonly string[]): Availability {
  const groups = [...new Set(state.routing)].sort((a, b) => a - b);
  const isGone = (group: number): boolean => !hasMajority(state, group, (name) => !lost.includes(name));
  if (lost.length > 0 && (groups.length === 0 ? lost.length > state.nodes.size / 2 : groups.some(isGone))) {
    return {
      kind: 'lost',
      says: 'The data is lost: a majority of the disks was wiped.',
      more: `${lost.join(' and ')} no longer know what was written, and the rest cannot know what it missed.`,
    };
  }
  const isUp = (name: string): boolean => isWorking(state.nodes.get(name));
  const [down, paused] = [namesOf(state, 'down'), namesOf(state, 'paused')];
  const away = [...stateOf(down, 'down'), ...stateOf(paused, 'paused')];
  const waiting = groups.filter((group) => leaderOf(state, group) === undefined || !hasMajority(state, group, isUp));
  if (groups.length > 0 && waiting.length === 0) {
    return {
      kind: 'all',
      says: 'Everything can be read and written.',
      more: away.length === 0 ? allUp(state, groups) : `${away.join(', ')}, and not missed.`,
    };
  }
  const isAll = waiting.length === groups.length;
  const subject = isAll ? 'Nothing' : `Nothing of group ${waiting.join(', ')}`;
  const kind = isAll ? 'none' : 'some';
  if (away.length > 0 && (groups.length === 0 || waiting.some((group) => !hasMajority(state, group, isUp)))) {
    const how = paused.length === 0 ? 'down' : down.length === 0 ? 'paused' : 'down or paused';
    const start = down.length === 0 ? [] : [`Start ${down.join(' or ')}`];
    const resume = paused.length === 0 ? [] : [`${down.length === 0 ? 'Resume' : 'resume'} ${paused.join(' or ')}`];
    return {
      kind,
      says: `${subject} can be written: the majority of the servers is ${how}.`,
      more: `${[...start, ...resume].join(', or ')}, and it goes on. Nothing is lost.`,
    };
  }
  if (groups.length === 0) return { kind, says: 'The servers are starting …', more: 'They look for each other.' };
  return {
    kind,
    says: `${subject} can be written: there is no leader.`,
    more: 'The servers elect one as soon as a majority can talk to each other.',
  };
}

function allUp(state: ClusterState, groups: readonly number[]): string {
  const isSpare = (spare: string): boolean =>
    groups.every((group) => hasMajority(state, group, (name) => name !== spare));
  const needed = [...state.nodes.keys()].filter((name) => !isSpare(name));
  if (needed.length > 0) return `All servers are up, but ${list(needed)} needed for a majority.`;
  const isDisturbed = [...state.links.values()].includes('cut');
  const hasFiveVoters = [...state.members.values()].every(({ voters }) => voters.length >= 5);
  return isDisturbed
    ? 'Not all servers hear each other. A majority is enough.'
    : `All servers are up: any ${hasFiveVoters ? 'two' : 'one'} of them may fail.`;
}

/** Whether more than half of a group's voters are so. */
function hasMajority({ members }: ClusterState, group: number, isSo: (name: string) => boolean): boolean {
  const voters = (members.get(group)?.voters ?? []).map(computerOf);
  return voters.filter(isSo).length > voters.length / 2;
}

/** The computer of a member, which may have lost the disk with which it was that member. */
function computerOf(member: string): string {
  return member.replace(/^old /, '');
}

function namesOf({ nodes }: ClusterState, process: ProcessState): string[] {
  return [...nodes.values()].filter((node) => node.process === process).map(({ name }) => name);
}

/** Says that servers are in a state; empty if there are none. */
function stateOf(names: readonly string[], process: ProcessState): string[] {
  return names.length === 0 ? [] : [`${list(names)} ${process}`];
}

function list(names: readonly string[]): string {
  return `${names.join(' and ')} ${names.length === 1 ? 'is' : 'are'}`;
}
