import { crc32c } from '@flotilla/bytes';
import type { Command } from '@flotilla/cluster';
import { EntryType, MessageType, NO_NODE, TraceKind } from '@flotilla/raft-core';
import { METADATA_GROUP } from '@flotilla/routing';
import { digestOf, isCommand } from '../observation/entry-register.js';
import type { ObservedGroup, ObservedReplica } from '../observation/observed-state.js';
import { defineInvariant, type InvariantFactory } from './define-invariant.js';
import { COMMIT_EVENTS } from './replication-rules.js';

/**
 * No two replicas commit or apply different entries at an index (Raft paper, figure 3, State Machine Safety), including
 * replicas that no longer exist. Committed commands are applied in order, without gaps, and once for each state.
 */
export const stateMachineSafety: InvariantFactory = defineInvariant('state-machine-safety', (hooks) => {
  const { onTrace, onReplica, onCheck, fail } = hooks;
  const checkCommitted = (replica: ObservedReplica, from: number): void => {
    for (let index = from; index <= replica.commit; index++) {
      const term = replica.log.termAt(index);
      const known = replica.group.committed.termAt(index);
      if (term < 0 || known < 0 || term === known) continue;
      const entry = `entry ${index} of term ${term}`;
      fail(`${replica.toString()} has committed ${entry}, but one of term ${known} was committed before`);
    }
  };
  onTrace(COMMIT_EVENTS, (replica, { kind }) => {
    checkCommitted(replica, kind === TraceKind.CommitAdvanced ? replica.previousCommit + 1 : replica.log.baseIndex);
  });
  onCheck(({ groups }) => {
    for (const { replicas } of groups.values()) {
      for (const replica of replicas.values()) {
        if (replica.isStarted && replica.stopped === undefined) checkCommitted(replica, replica.log.firstIndex);
      }
    }
  });
  onReplica('applied', (replica, { commands }) => {
    // A stopped replica gets a new state, which may begin at an earlier snapshot.
    let previous = replica.stopped === undefined ? replica.previousMachineIndex : (commands[0]?.index ?? 1) - 1;
    for (const command of commands) {
      const why = whyMisapplied(replica, command, previous);
      if (why !== undefined) {
        fail(`${replica.toString()} applied command ${command.index} of term ${command.term} ${why}`);
      }
      previous = command.index;
    }
  });
});

function whyMisapplied(replica: ObservedReplica, command: Command, previous: number): string | undefined {
  const { group, log, isStarted, commit } = replica;
  const { index, term } = command;
  if (index <= previous) return `after ${previous}`;
  const skipped = firstCommand(replica, previous + 1, index - 1);
  if (skipped !== undefined) return `and left ${skipped} out`;
  if (isStarted && index > commit) return `while only ${commit} is committed`;
  const committed = group.committed.termAt(index);
  if (committed < 0) return 'which was not committed';
  if (committed !== term) return `where that of term ${committed} was committed`;
  if (log.entryAt(index) !== command && differsFromLog(group, command)) return 'with other content than was committed';
  return undefined;
}

/** The index of the first command in a replica's log between two indexes, including both. */
function firstCommand({ log }: ObservedReplica, from: number, to: number): number | undefined {
  for (let index = from; index <= to; index++) {
    const entry = log.entryAt(index);
    if (entry !== undefined && isCommand(entry)) return index;
  }
  return undefined;
}

/** Whether a log has had other data at this index and term. */
function differsFromLog(
  group: ObservedGroup,
  { index, term, data }: Pick<Command, 'index' | 'term' | 'data'>,
): boolean {
  const known = group.entries.find(index, term);
  return known !== undefined && known.digest !== digestOf({ type: EntryType.Normal, data });
}

/**
 * The applied watermark of a replica never falls while its process runs, and never exceeds the commit index or the
 * state machine's progress. The state machine of group 0 is not observed.
 */
export const appliedWatermark: InvariantFactory = defineInvariant('applied-watermark', ({ onReplica, fail }) => {
  onReplica('watermark', (replica) => {
    const { isStarted, watermark, previousWatermark, commit, machineIndex, isRestoring, group } = replica;
    if (!isStarted) return;
    if (watermark < previousWatermark) {
      fail(`the watermark of ${replica.toString()} fell from ${previousWatermark} to ${watermark}`);
    }
    const failAhead = (of: string): never => fail(`${replica.toString()} has applied up to ${watermark}${of}`);
    if (watermark > commit) failAhead(`, and its commit index is ${commit}`);
    if (group.id === METADATA_GROUP) return;
    if (isRestoring && watermark > previousWatermark) failAhead(' before its snapshot is restored');
    const skipped = firstCommand(replica, Math.max(machineIndex, previousWatermark) + 1, watermark);
    if (skipped !== undefined) failAhead(` before it applied command ${skipped}`);
  });
});

/**
 * Replicas that have applied the same commands have the same state and returned the same results, also after a snapshot
 * or a restart (thesis, chapter 3). Results are compared for each command, and states by their digests at equal
 * indexes.
 */
export const equalState: InvariantFactory = defineInvariant('equal-state', ({ onReplica, fail }) => {
  const digests = new Map<string, number>();
  /** Compares a digest with the first one that was seen under this key. */
  const differs = (key: string, digest: number): boolean => {
    if (!digests.has(key)) digests.set(key, digest);
    return digests.get(key) !== digest;
  };
  onReplica('applied', (replica, { commands, results }) => {
    for (const [at, { index }] of commands.entries()) {
      const result = results[at];
      if (result !== undefined && differs(`result ${replica.group.id}/${index}`, crc32c(result))) {
        fail(`${replica.toString()} returned a different result for command ${index} than before`);
      }
    }
  });
  onReplica('state', (replica, { index, digest }) => {
    if (differs(`state ${replica.group.id}/${index}`, digest)) {
      fail(`${replica.toString()} is in another state after index ${index} than was seen before`);
    }
  });
});

/**
 * An acknowledged write is committed with the same content. It stays in the log or snapshot of every later leader, and
 * reaches every replica's final state.
 */
export const acknowledgedWritesPresent: InvariantFactory = defineInvariant('acknowledged-writes-present', (hooks) => {
  const { on, onCheck, onSettled, fail } = hooks;
  const acknowledged = new Map<ObservedGroup, { readonly index: number; readonly term: number }[]>();
  on('acknowledged', ({ group: id, index, term, command }, { groups }) => {
    const text = `command ${index} of term ${term} in group ${id} was acknowledged`;
    const group = groups.get(id) ?? fail(`${text}, and that group has no replica`);
    const committed = group.committed.termAt(index);
    if (committed < 0) fail(`${text}, and nothing was committed there`);
    if (committed !== term) fail(`${text}, and the entry of term ${committed} was committed there`);
    if (differsFromLog(group, { index, term, data: command })) fail(`${text}, and another command was committed there`);
    if (!acknowledged.has(group)) acknowledged.set(group, []);
    acknowledged.get(group)?.push({ index, term });
  });
  onCheck(() => {
    for (const [group, writes] of acknowledged) {
      for (const replica of group.replicas.values()) {
        if (!replica.isLeader) continue;
        for (const { index, term } of writes) {
          if (term > replica.term || index <= replica.log.baseIndex || replica.log.termAt(index) === term) continue;
          fail(`${replica.toString()} lacks command ${index} of term ${term}, which was acknowledged`);
        }
      }
    }
  });
  onSettled((_cluster, core) => {
    for (const [group, writes] of acknowledged) {
      const last = writes.reduce((highest, { index }) => Math.max(highest, index), 0);
      for (const name of core) {
        const replica = group.replicas.get(name);
        if (replica === undefined || replica.watermark >= last) continue;
        fail(`${replica.toString()} has applied up to ${replica.watermark}, and command ${last} was acknowledged`);
      }
    }
  });
});

/**
 * The read index of a linearizable read is at least the highest index committed anywhere when the read was requested
 * (thesis, section 6.4). This includes lease reads, as long as clock drift is bounded.
 */
export const readSafety: InvariantFactory = defineInvariant('read-safety', ({ onTrace, fail }) => {
  /** By replica and read: the highest committed index when the read was requested. */
  const requests = new WeakMap<ObservedReplica, Map<number, number>>();
  onTrace([TraceKind.MessageReceived], (replica, { message: { type, from, context } }) => {
    if (type !== MessageType.ReadIndex || from !== NO_NODE) return;
    if (!requests.has(replica)) requests.set(replica, new Map());
    requests.get(replica)?.set(context, replica.group.committed.lastIndex);
  });
  onTrace([TraceKind.ReadConfirmed], (replica, { context, index }) => {
    const committed = requests.get(replica)?.get(context) ?? 0;
    requests.get(replica)?.delete(context);
    if (index >= committed) return;
    const text = `${replica.toString()} may serve read ${context} at index ${index}`;
    fail(`${text}, and ${committed} was committed when it was asked for`);
  });
});
