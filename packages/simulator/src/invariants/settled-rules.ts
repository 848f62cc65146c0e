import { isFlotillaError } from '@flotilla/errors';
import type { ConfState } from '@flotilla/raft-core';
import { isJoint } from '@flotilla/raft-core/internal';
import { METADATA_GROUP } from '@flotilla/routing';
import type { Observation, ObservationKind } from '../observation/observation.js';
import type { ObservedCluster } from '../observation/observed-cluster.js';
import type { ObservedGroup, ObservedReplica } from '../observation/observed-state.js';
import { type Invariant, violated } from './invariant.js';
import { newestLeader } from './leader-completeness.js';
import { configurationText } from './one-configuration-history.js';

/**
 * In a settled cluster, every group has one leader, which has committed its whole log. All replicas are in its term and
 * have applied that log, and no joint configuration remains (thesis, section 4.3; etcd #12136).
 */
export class NoStuckGroup implements Invariant {
  readonly name = 'no-stuck-group';

  settled(cluster: ObservedCluster, core: readonly string[]): void {
    for (const group of cluster.groups.values()) {
      const replicas = core.flatMap((name) => group.replicas.get(name) ?? []).filter(({ isStarted }) => isStarted);
      this.#checkGroup(group, replicas);
    }
  }

  #checkGroup(group: ObservedGroup, replicas: readonly ObservedReplica[]): void {
    const { id, configuration } = group;
    if (configuration !== undefined && isJoint(configuration)) {
      violated(this.name, `group ${id} stays in a joint configuration: ${configurationText(configuration)}`);
    }
    const leader = newestLeader(group);
    if (leader === undefined || !replicas.includes(leader)) violated(this.name, `group ${id} has no leader`);
    const { commit, term, log } = leader;
    if (commit !== log.lastIndex) {
      violated(this.name, `${leader.toString()} has committed ${commit} of a log that ends at ${log.lastIndex}`);
    }
    for (const replica of replicas) {
      if (replica.stopped !== undefined)
        violated(this.name, `${replica.toString()} has stopped: ${replica.stopped.message}`);
      if (replica.term !== term)
        violated(this.name, `${replica.toString()} does not follow the leader of term ${term}`);
      if (replica.watermark !== commit) {
        violated(this.name, `${replica.toString()} has applied up to ${replica.watermark}, and ${commit} is committed`);
      }
    }
  }
}

/**
 * No core or state machine throws, unless its disk is damaged. The core's assertions often find a bug before it is
 * visible from outside.
 */
export class GroupsKeepRunning implements Invariant {
  readonly name = 'groups-keep-running';
  readonly hears: readonly ObservationKind[] = ['group-stopped'];

  observe(observation: Observation, { subject }: ObservedCluster): void {
    if (observation.kind !== 'group-stopped' || subject === undefined) return;
    const { error } = observation;
    if (isFlotillaError(error, 'StorageCorrupt') || isFlotillaError(error, 'StorageFailed')) return;
    violated(this.name, `${subject.toString()} stopped: ${error.stack ?? error.message}`);
  }
}

/**
 * In a settled cluster, every running member has its replica, and no removed node has one (Dragonboat's check for
 * zombies).
 */
export class NoZombie implements Invariant {
  readonly name = 'no-zombie';

  settled(cluster: ObservedCluster, core: readonly string[]): void {
    for (const { id, configuration, replicas } of cluster.groups.values()) {
      if (configuration === undefined) continue;
      const members = membersOf(configuration);
      for (const name of core) {
        const machine = cluster.machines.get(name);
        const replica = replicas.get(name);
        if (machine === undefined || !machine.isUp) continue;
        const runs = replica?.isStarted === true;
        const isMember = members.has(machine.nodeId);
        if (runs === isMember) continue;
        const what = runs ? 'runs a replica' : 'runs no replica';
        violated(
          this.name,
          `node ${machine.nodeId} on ${name} ${what} of group ${id}, which has ${configurationText(configuration)}`,
        );
      }
    }
  }
}

/** The maximum number of voters of a settled group 0. */
const METADATA_VOTERS_MAX = 5;

/** No data group settles above the replication factor, and group 0 not above five voters. */
export class ReplicationFactor implements Invariant {
  readonly name = 'replication-factor';

  settled(cluster: ObservedCluster, core: readonly string[]): void {
    const factors = core.map((name) => cluster.machines.get(name)?.figures?.status.replicationFactor ?? 0);
    const factor = Math.max(0, ...factors);
    if (factor === 0) return;
    for (const { id, configuration } of cluster.groups.values()) {
      if (configuration === undefined) continue;
      const most = id === METADATA_GROUP ? METADATA_VOTERS_MAX : factor;
      if (configuration.voters.length > most) {
        violated(
          this.name,
          `group ${id} has settled at ${configurationText(configuration)}, and the limit is ${most} voters`,
        );
      }
    }
  }
}

function membersOf({ voters, learners, votersOutgoing }: ConfState): ReadonlySet<number> {
  return new Set([...voters, ...learners, ...votersOutgoing]);
}
