import { isFlotillaError } from '@flotilla/errors';
import { isJoint } from '@flotilla/raft-core/internal';
import { newestLeader } from '../observation/observed-state.js';
import { defineInvariant, type InvariantFactory } from './define-invariant.js';
import type { Invariant } from './invariant.js';
import { configurationText } from './raft-values.js';

/**
 * In a settled cluster, every group has one leader, which has committed its whole log. All replicas are in its term and
 * have applied that log, and no joint configuration remains (thesis, section 4.3; etcd #12136).
 */
export const noStuckGroup: InvariantFactory = defineInvariant('no-stuck-group', ({ onSettled, fail }) => {
  onSettled(({ groups }, core) => {
    for (const group of groups.values()) {
      const { id, configuration } = group;
      if (configuration !== undefined && isJoint(configuration)) {
        fail(`group ${id} stays in a joint configuration: ${configurationText(configuration)}`);
      }
      const replicas = core.flatMap((name) => group.replicas.get(name) ?? []).filter(({ isStarted }) => isStarted);
      const newest = newestLeader(group);
      const leader = replicas.find((replica) => replica === newest) ?? fail(`group ${id} has no leader`);
      const { commit, term, log } = leader;
      if (commit !== log.lastIndex) {
        fail(`${leader.toString()} has committed ${commit} of a log that ends at ${log.lastIndex}`);
      }
      for (const replica of replicas) {
        const { stopped, watermark } = replica;
        const name = replica.toString();
        if (stopped !== undefined) fail(`${name} has stopped: ${stopped.message}`);
        if (replica.term !== term) fail(`${name} does not follow the leader of term ${term}`);
        if (watermark !== commit) fail(`${name} has applied up to ${watermark}, and ${commit} is committed`);
      }
    }
  });
});

/**
 * No core or state machine throws, unless its disk is damaged. The core's assertions often find a bug before it is
 * visible from outside.
 */
export const groupsKeepRunning: InvariantFactory = defineInvariant('groups-keep-running', ({ onReplica, fail }) => {
  onReplica('group-stopped', (replica, { error }) => {
    if (isFlotillaError(error, 'StorageCorrupt') || isFlotillaError(error, 'StorageFailed')) return;
    // An entry writes the files of tenants at once, so a full disk stops their replica until it is opened anew.
    if (isFlotillaError(error, 'StorageFull') && /\/(tenants|staged)\//.test(error.details.path ?? '')) return;
    fail(`${replica.toString()} stopped: ${error.stack ?? error.message}`);
  });
});

/** Limits on a replica's queues and log. */
export interface QueueBounds {
  /** Pending proposals (default 16,384, the limit of a node). */
  readonly proposalsMax?: number;
  /** Pending reads (default 65,536). */
  readonly readsMax?: number;
  /** Maximum entries in a settled log (default: unchecked). */
  readonly logEntriesMax?: number;
}

/**
 * Queues stay within their limits, the in-memory log is compacted with the stored one, and no request is left pending
 * at rest.
 */
export function boundedQueues(bounds: QueueBounds = {}): Invariant {
  const { proposalsMax = 16_384, readsMax = 65_536, logEntriesMax = Infinity } = bounds;
  return defineInvariant('bounded-queues', ({ on, onSettled, fail }) => {
    on('polled', ({ node, figures: { loads, status } }, { computer }) => {
      // A failed node stops in the middle of a turn, so a core may have taken a snapshot that its log never learns of.
      if (status.lifecycle === 'failed') return;
      for (const { group, proposals, reads, logEntries } of loads) {
        const where = `group ${group} on ${node}`;
        if (proposals > proposalsMax) fail(`${proposals} proposals wait in ${where}`);
        if (reads > readsMax) fail(`${reads} reads wait in ${where}`);
        const replica = computer?.replicas.get(group);
        const known = replica?.log.entries.length ?? 0;
        if (replica?.isStarted === true && replica.stopped === undefined && logEntries > known) {
          fail(`${where} holds ${logEntries} entries in memory, and its log has ${known} since it was compacted`);
        }
      }
    });
    onSettled(({ computers }, core) => {
      // Requests may stay pending while a part of the cluster is still broken.
      if ([...computers.values()].some(({ isUp, name }) => isUp && !core.includes(name))) return;
      for (const name of core) {
        for (const { group, proposals, reads, logEntries } of computers.get(name)?.figures?.loads ?? []) {
          const where = `group ${group} on ${name}`;
          if (proposals + reads > 0) fail(`at rest ${proposals} proposals and ${reads} reads wait in ${where}`);
          if (logEntries > logEntriesMax) {
            fail(`at rest the log of ${where} holds ${logEntries} entries; the limit is ${logEntriesMax}`);
          }
        }
      }
    });
  })();
}
