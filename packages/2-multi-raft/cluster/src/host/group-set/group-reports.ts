import { type ConfState, ProgressState, Role } from '@flotilla/raft-core';
import {
  type GroupLoad,
  type GroupStatus,
  LOG_ENTRY_BYTES,
  type PeerProgress,
  type RoleName,
} from '../group/group-status.js';
import type { Group } from '../group/group.js';
import { isStuck } from '../group/slow-machine.js';

/** The voters of both halves, ascending. */
function votersOf(conf: ConfState): readonly number[] {
  if (conf.votersOutgoing.length === 0) return conf.voters;
  return [...new Set([...conf.voters, ...conf.votersOutgoing])].sort((a, b) => a - b);
}

const ROLE_NAMES: Readonly<Record<Role, RoleName>> = {
  [Role.Leader]: 'leader',
  [Role.Candidate]: 'candidate',
  [Role.PreCandidate]: 'pre-candidate',
  [Role.Follower]: 'follower',
};

const STATE_NAMES: Readonly<Record<ProgressState, PeerProgress['state']>> = {
  [ProgressState.Probe]: 'probe',
  [ProgressState.Replicate]: 'replicate',
  [ProgressState.Snapshot]: 'snapshot',
};

/** Status of one group; `expected` is shown as its configuration until it has one. */
export function groupStatusOf(group: Group, expected: ConfState | undefined, vshardCount: number): GroupStatus {
  const { raw, log } = group;
  const own = group.confState;
  const conf = own.voters.length === 0 && expected !== undefined ? expected : own;
  const running = group.state === 'running';
  const role = raw.role === Role.Follower && conf.learners.includes(group.nodeId) ? 'learner' : ROLE_NAMES[raw.role];
  return {
    group: group.id,
    role: running ? role : 'follower',
    leader: running && raw.leader !== 0 ? raw.leader : undefined,
    term: raw.term,
    commitIndex: raw.commit,
    appliedIndex: group.appliedIndex,
    firstIndex: log.firstIndex(),
    lastIndex: log.lastIndex(),
    members: votersOf(conf),
    learners: conf.learners,
    vshardCount,
    incarnation: group.incarnation,
    quiescent: group.isQuiescent,
    stopped: group.failure?.message,
    ...(running && isStuck(group) && { stuck: true }),
    confState: conf,
  };
}

export function groupLoadOf({ id, requests, log, machine, state }: Group): GroupLoad {
  return {
    group: id,
    proposals: requests.proposalsPending,
    reads: requests.reads.pending,
    readsTotal: requests.reads.total,
    confChanges: requests.confChangesInFlight,
    logEntries: log.length,
    logHeapBytes: log.length * LOG_ENTRY_BYTES,
    logBytes: log.bytes,
    stateBytes: state === 'running' ? machine.bytes : undefined,
  };
}

/** Progress of the peers of a led group, by id. */
export function progressOf(group: Group): ReadonlyMap<number, PeerProgress> {
  const progress = new Map<number, PeerProgress>();
  for (const peer of group.raw.status().progress) {
    progress.set(peer.id, {
      match: peer.match,
      next: peer.next,
      state: STATE_NAMES[peer.state],
      learner: peer.learner,
      recentlyActive: peer.recentActive,
    });
  }
  return progress;
}
