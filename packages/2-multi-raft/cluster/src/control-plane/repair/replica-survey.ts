import { list, struct, varint } from '@flotilla/bytes/internal';
import { type Entry, EntryType } from '@flotilla/raft-core';
import type { HostedGroups } from '../../host/group-set/hosted-groups.js';
import type { Group } from '../../host/group/group.js';
import { RequestId, type RequestKind } from '../../host/peers/peer-requests.js';
import { knowsSplits } from '../../host/split/group-splits.js';
import { decodeSplitCommand } from '../../host/split/split-command.js';
import { IDS } from '../metadata/cluster-change.js';

/** The state of a replica that could continue its group: it runs, and has a log. */
export interface SurveyedReplica {
  readonly group: number;
  readonly node: number;
  readonly term: number;
  readonly lastTerm: number;
  readonly lastIndex: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  /** The configuration at the applied index. `votersOutgoing` is empty unless it is joint. */
  readonly voters: readonly number[];
  readonly votersOutgoing: readonly number[];
  /** The children whose data the replica does not have at the end of its log. */
  readonly released: readonly number[];
}

const REPLICA = struct<SurveyedReplica>({
  group: varint,
  node: varint,
  term: varint,
  lastTerm: varint,
  lastIndex: varint,
  commitIndex: varint,
  appliedIndex: varint,
  voters: IDS,
  votersOutgoing: IDS,
  released: IDS,
});

/** Asks a node for the state of its replicas of the given groups. */
export const REPLICA_SURVEY: RequestKind<readonly number[], readonly SurveyedReplica[]> = {
  id: RequestId.ReplicaSurvey,
  name: 'survey of replicas',
  question: IDS,
  answer: list(REPLICA),
};

/** This node's answer to `REPLICA_SURVEY`. @throws {FlotillaError} NotReady while its replicas are being opened */
export function surveyReplicas({ set }: HostedGroups, groups: readonly number[]): SurveyedReplica[] {
  const refusal = set.driver?.refusal();
  if (refusal !== undefined) throw refusal;
  return groups.flatMap((id) => {
    const group = set.get(id);
    return group?.state === 'running' && group.log.lastIndex() > 0 ? [surveyed(group)] : [];
  });
}

function surveyed(group: Group): SurveyedReplica {
  const { id, nodeId, raw, log, appliedIndex, confState } = group;
  const lastIndex = log.lastIndex();
  return {
    group: id,
    node: nodeId,
    term: raw.term,
    lastTerm: Number(log.term(lastIndex)),
    lastIndex,
    commitIndex: Math.min(raw.commit, lastIndex),
    appliedIndex,
    voters: confState.voters,
    votersOutgoing: confState.votersOutgoing,
    released: releasedChildren(group),
  };
}

function releasedChildren(group: Group): number[] {
  const { machine } = group;
  if (!knowsSplits(machine)) return [];
  const released = machine.splits.splits.map(({ child }) => child).filter((id) => id !== machine.heldFork?.child);
  for (const commands of unappliedCommands(group)) {
    for (const { data } of commands) {
      const command = decodeSplitCommand(data);
      if (command?.kind === 'release') released.push(command.child);
    }
  }
  return released;
}

/** The commands from the applied index to the end of the log, in runs. None while a snapshot is being installed. */
export function* unappliedCommands({ log, appliedIndex }: Group): Generator<readonly Entry[]> {
  for (let next = appliedIndex + 1; next <= log.lastIndex();) {
    const entries = log.entries(next, log.lastIndex() + 1, Number.MAX_SAFE_INTEGER);
    if (typeof entries === 'string') return;
    next += entries.length;
    const commands = entries.filter(({ type, data }) => type === EntryType.Normal && data.length > 0);
    if (commands.length > 0) yield commands;
  }
}
