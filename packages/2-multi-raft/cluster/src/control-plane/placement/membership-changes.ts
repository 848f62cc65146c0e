import { notReady } from '@flotilla/errors/internal';
import { ConfChangeType, type ConfState } from '@flotilla/raft-core';
import { confChangeInvalid, groupNotFound, notLeader } from '../../host/errors.js';
import type { HostedGroups, WaitOptions } from '../../host/group-set/hosted-groups.js';
import { wishesOf } from '../../host/group/leader-wishes.js';
import type { MembershipAnswer, MembershipCommand } from '../control/member-requests.js';
import { quorumLost } from '../metadata/cluster-errors.js';
import type { MetadataState } from '../metadata/metadata-state.js';
import { isMajority, simpleChange } from './placement-plan.js';

/**
 * Changes the members of a group that this node leads, and resolves once applied. Idempotent. A leader that must leave
 * transfers leadership first, and the caller retries at the next leader.
 *
 * @throws GroupNotFound, NotLeader, QuorumLost, ConfChangeInProgress, ConfChangeInvalid, NotReady, or the proposal's
 * error
 */
export async function changeMembership(
  host: HostedGroups,
  { targets }: Pick<MetadataState, 'targets'>,
  command: MembershipCommand,
  options: WaitOptions = {},
): Promise<MembershipAnswer> {
  const { group, incarnation, change, node } = command;
  const status = host.status(group);
  if (status.role !== 'leader') throw notLeader(group, status.leader ?? 0, undefined);
  if (status.incarnation !== incarnation) {
    throw groupNotFound(group, `group ${group} is here in incarnation ${status.incarnation}, not ${incarnation}`);
  }
  const conf = status.confState;
  const present = conf.voters.includes(node) || conf.votersOutgoing.includes(node) || isLearner(conf, node);
  if (present === (change === 'add-learner')) return answerOf(status.appliedIndex, conf);
  if (change === 'remove' && conf.voters.includes(node)) checkReplaced(group, node, conf, targets.get(group)?.voters);
  if (change === 'remove' && node === host.nodeId) {
    // Two voters that both leave would hand the leadership back and forth.
    await handOver(host, group, targets.get(group)?.voters ?? conf.voters, options);
    throw notReady(`node ${node} handed the leadership of group ${group} over before it leaves`);
  }
  if (change === 'remove' && !status.quiescent) checkQuorumLeft(host, group, conf, node);
  const type = change === 'add-learner' ? ConfChangeType.AddLearnerNode : ConfChangeType.RemoveNode;
  const applied = await host.proposeConfChange(group, simpleChange(type, node), options);
  return answerOf(applied.index, applied.confState);
}

/**
 * Refuses to remove a voter before all target voters vote. Group 0 checks that too, but its record of the members can
 * be out of date, and lists the outgoing voters of a joint configuration.
 */
function checkReplaced(group: number, node: number, { voters }: ConfState, target: readonly number[] = []): void {
  if (target.includes(node)) throw notReady(`group ${group} still needs node ${node}, as far as its leader knows`);
  const missing = target.find((voter) => !voters.includes(voter));
  if (missing !== undefined) throw notReady(`node ${missing} must vote in group ${group} before node ${node} leaves`);
}

async function handOver(
  host: HostedGroups,
  group: number,
  staying: readonly number[],
  options: WaitOptions,
): Promise<void> {
  const progress = host.progress(group);
  const others = staying.filter((voter) => voter !== host.nodeId);
  const matchOf = (voter: number): number => {
    const peer = progress?.get(voter);
    return peer?.recentlyActive === true ? peer.match : -1;
  };
  const unfit = wishesOf(host.set.get(group)).unfitLeaders;
  const rankOf = (voter: number): number => Number(matchOf(voter) >= 0 && !unfit.includes(voter));
  const [to] = others.toSorted((a, b) => rankOf(b) - rankOf(a) || matchOf(b) - matchOf(a));
  if (to === undefined) {
    const reason = `node ${host.nodeId} is the only voter of group ${group}`;
    throw confChangeInvalid({ group, reason }, reason);
  }
  await host.transferLeadership(group, to, options);
}

/**
 * Refuses to remove a voter if the remaining active voters are not a quorum. A group only sleeps while all its voters
 * are alive.
 */
function checkQuorumLeft(host: HostedGroups, group: number, { voters }: ConfState, node: number): void {
  if (!voters.includes(node)) return;
  const progress = host.progress(group);
  const left = voters.filter((voter) => voter !== node);
  const isActive = (voter: number): boolean => voter === host.nodeId || progress?.get(voter)?.recentlyActive === true;
  if (isMajority(left, isActive)) return;
  const reachable = left.filter(isActive).length;
  throw quorumLost(
    { group, reachable, voters: left.length },
    `without node ${node} group ${group} has ${left.length} voters, and ${reachable} of them can be reached. ` +
      'Nothing was changed; bring voters back first',
  );
}

function isLearner(conf: ConfState, node: number): boolean {
  return conf.learners.includes(node) || conf.learnersNext.includes(node);
}

function answerOf(confIndex: number, conf: ConfState): MembershipAnswer {
  return { confIndex, voters: conf.voters, learners: conf.learners };
}
