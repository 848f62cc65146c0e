import { type ConfState, EntryType, MessageType, TraceKind } from '@flotilla/raft-core';
import { confStatesEqual, isJoint } from '@flotilla/raft-core/internal';
import { METADATA_GROUP } from '@flotilla/routing';
import type { SnapshotMark } from '@flotilla/storage';
import type { ConfigurationRecord } from '../observation/configuration-history.js';
import type { ObservedGroup, ObservedReplica } from '../observation/observed-state.js';
import { defineInvariant, type InvariantFactory } from './define-invariant.js';
import { configurationText, isVoter } from './raft-values.js';

/**
 * A leader appends a membership change only after it has applied all earlier ones, including those of earlier leaders
 * (thesis, section 4.1, and the correction of 2015). So a joint configuration is left only after it was applied. A new
 * leader first applies all entries that it had when it was elected, since they may contain a change.
 */
export const oneConfigurationChangeAtATime: InvariantFactory = defineInvariant(
  'one-configuration-change-at-a-time',
  ({ onTrace, fail }) => {
    /** The last index of each leader's log when it was elected. */
    const tails = new WeakMap<ObservedReplica, number>();
    onTrace([TraceKind.RoleChanged], (replica) => {
      // Its own empty entry is in the log already.
      if (replica.isLeader) tails.set(replica, replica.log.lastIndex - 1);
    });
    onTrace([TraceKind.EntriesAppended], (replica, { entries }) => {
      const { isLeader, log, applied } = replica;
      if (!isLeader || entries.every(({ type }) => type === EntryType.Normal)) return;
      const tail = tails.get(replica) ?? 0;
      if (applied < tail) {
        const text = `${replica.toString()} appended a change of membership at ${log.lastIndex}`;
        fail(`${text}, and has applied ${applied} of the ${tail} entries that it had when it was elected`);
      }
      const pending = log.entries.filter(({ index, type }) => index > applied && type !== EntryType.Normal);
      if (pending.length < 2) return;
      const text = `${replica.toString()} has applied all up to ${applied}`;
      fail(`${text}, and its log has changes of membership at ${pending.map(({ index }) => index).join(' and ')}`);
    });
  },
);

/**
 * The committed log determines the configuration: all replicas make the same transition at an index, and a snapshot
 * carries the configuration at its index. Consecutive quorums overlap (thesis, sections 4.1 and 4.3).
 */
export const oneConfigurationHistory: InvariantFactory = defineInvariant('one-configuration-history', (hooks) => {
  const { onReplica, onTrace, onWrite, fail } = hooks;
  onReplica('conf-change', (replica, { change: { index, before, after } }) => {
    const { committed, foundingEntries, configurations } = replica.group;
    const change = `${replica.toString()} applied the change of membership at ${index}`;
    const [from, to] = [configurationText(before), configurationText(after)];
    if (index > committed.lastIndex) fail(`${change}, which was not committed`);
    // Founders apply the initial members at once. Replicas that replay the log add them one by one.
    if (index < foundingEntries) return;
    const known = configurations.madeAt(index)?.configuration ?? after;
    if (!confStatesEqual(known, after))
      fail(`${change} and came to ${to}; another came to ${configurationText(known)}`);
    if (index <= foundingEntries) return;
    const earlier = configurations.inEffectAt(index - 1);
    if (earlier !== undefined && !confStatesEqual(earlier.configuration, before)) {
      fail(`${change} coming from ${from}; ${recordText(earlier)}`);
    }
    if (!overlaps(before, after)) fail(`${change}, from ${from} to ${to} in one step`);
  });
  const checkSnapshot = (group: ObservedGroup, { index, confState }: SnapshotMark, what: string): void => {
    const known = group.configurations.inEffectAt(index);
    if (index < group.foundingEntries || known === undefined || confStatesEqual(known.configuration, confState)) return;
    fail(`${what} of group ${group.id} at ${index} says ${configurationText(confState)}, and ${recordText(known)}`);
  };
  onWrite(({ name }, { group: id, snapshotMark }, { groups }) => {
    const group = groups.get(id);
    if (snapshotMark !== undefined && group !== undefined)
      checkSnapshot(group, snapshotMark, `the snapshot of ${name}`);
  });
  onTrace([TraceKind.MessageSent], (replica, { message: { type, snapshot } }) => {
    if (type !== MessageType.Snap || snapshot === undefined) return;
    checkSnapshot(replica.group, snapshot, `the snapshot that ${replica.toString()} sends`);
  });
});

function recordText({ index, configuration }: ConfigurationRecord): string {
  return `the change at ${index} had made ${configurationText(configuration)}`;
}

/** Whether every majority of one configuration shares a voter with every majority of the other. */
function overlaps(before: ConfState, after: ConfState): boolean {
  if (isJoint(before)) return same(before.voters, after.voters) && !isJoint(after);
  if (isJoint(after)) return same(before.voters, after.votersOutgoing);
  const added = after.voters.filter((id) => !before.voters.includes(id)).length;
  const removed = before.voters.filter((id) => !after.voters.includes(id)).length;
  return added + removed <= 1;
}

function same(a: readonly number[], b: readonly number[]): boolean {
  return a.length === b.length && a.every((id) => b.includes(id));
}

/**
 * In a settled cluster, every running member has its replica, and no removed node has one (Dragonboat's check for
 * zombies).
 */
export const noZombie: InvariantFactory = defineInvariant('no-zombie', ({ onSettled, fail }) => {
  onSettled(({ groups, computers }, core) => {
    for (const { id, configuration, replicas } of groups.values()) {
      if (configuration === undefined) continue;
      for (const { name, nodeId, isUp } of core.flatMap((each) => computers.get(each) ?? [])) {
        const runs = replicas.get(name)?.isStarted === true;
        const isMember = isVoter(configuration, nodeId) || configuration.learners.includes(nodeId);
        if (!isUp || runs === isMember) continue;
        const what = runs ? 'runs a replica' : 'runs no replica';
        fail(`node ${nodeId} on ${name} ${what} of group ${id}, which has ${configurationText(configuration)}`);
      }
    }
  });
});

/** The maximum number of voters of a settled group 0. */
const METADATA_VOTERS_MAX = 5;

/** No data group settles above the replication factor, and group 0 not above five voters. */
export const replicationFactor: InvariantFactory = defineInvariant('replication-factor', ({ onSettled, fail }) => {
  onSettled(({ groups, computers }, core) => {
    const factor = Math.max(0, ...core.map((name) => computers.get(name)?.figures?.status.replicationFactor ?? 0));
    if (factor === 0) return;
    for (const { id, configuration } of groups.values()) {
      const most = id === METADATA_GROUP ? METADATA_VOTERS_MAX : factor;
      if (configuration === undefined || configuration.voters.length <= most) continue;
      fail(`group ${id} has settled at ${configurationText(configuration)}, and the limit is ${most} voters`);
    }
  });
});
