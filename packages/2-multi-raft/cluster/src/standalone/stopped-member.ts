// Reads what the members of a single group have stored, while none of them runs.
import { decode } from '@flotilla/bytes/internal';
import { FlotillaError, invalidArgument } from '@flotilla/errors/internal';
import { type ConfState, EntryType, MemoryStorage, RawNode } from '@flotilla/raft-core';
import { allVoters, jointVoteResult, NO_BYTES } from '@flotilla/raft-core/internal';
import type { NodeStorage, RecoveredGroup } from '@flotilla/storage';
import { HostCatalog, type StandaloneMember } from '../host/catalog/host-catalog.js';
import { storageCorrupt, wrongCluster } from '../host/errors.js';
import { readConfChange } from '../host/group/committed-delivery.js';
import type { DiskMachine } from '../host/group/machine-checks.js';
import { checkLog, lacksCommittedEntries } from '../host/log/recovery.js';
import { replayCommands } from '../host/log/replay.js';
import { CHECKPOINT_RECORD, ownerName } from '../host/snapshot/checkpoint-record.js';
import { type RecoveryDisk, recoverOnDisk } from '../host/snapshot/disk-recovery.js';
import { restoreMachine } from '../host/snapshot/restore-machine.js';
import { ONLY_GROUP } from './members.js';

/** A `RaftNode` that does not run. */
export interface StoppedMember extends StandaloneMember {
  /** Names it in messages. */
  readonly name: string;
  readonly storage: NodeStorage;
  /** Undefined if it has never stored anything. */
  readonly log: RecoveredGroup | undefined;
}

/**
 * @param storage It may be changed, as by a start
 * @throws {FlotillaError} InvalidArgument, StorageCorrupt, StorageFailed, IncompatibleVersion
 */
export async function readStoppedMember(name: string, storage: NodeStorage): Promise<StoppedMember> {
  const { standalone, groups } = await new HostCatalog(storage.catalog).load();
  if (standalone === undefined)
    throw invalidArgument('folder', `${name} does not belong to a member of a single group`);
  const logs = new Map((await (await storage.log(0)).recover()).map((log) => [log.group, log]));
  checkLog(logs, { established: groups.filter(({ established }) => established).map(({ group }) => group) });
  const log = logs.get(ONLY_GROUP);
  if (log !== undefined && lacksCommittedEntries(log)) {
    const reason = `its log ends before the committed entry ${log.hardState.commit}`;
    throw storageCorrupt({ path: name, offset: 0, reason }, `${name} is damaged: ${reason}`);
  }
  return { ...standalone, name, storage, log };
}

/**
 * The member whose log is most up to date (Raft paper, section 5.4.1).
 *
 * @param members At least one
 * @throws {FlotillaError} WrongCluster unless they are of one group; InvalidArgument if a member is there twice
 */
export function newestMember(members: readonly StoppedMember[]): StoppedMember {
  const newest = members.reduce((best, member) => {
    const [one, other] = [lastEntryOf(member), lastEntryOf(best)];
    return (one.term - other.term || one.index - other.index) > 0 ? member : best;
  });
  for (const [at, member] of members.entries()) {
    checkSameGroup(newest, member);
    const twin = members.slice(0, at).find(({ id }) => id === member.id);
    if (twin !== undefined)
      throw invalidArgument('folder', `${twin.name} and ${member.name} both belong to member ${member.id}`);
  }
  return newest;
}

/**
 * Undefined if these members could elect the newest of them, whose log then has every committed entry (Raft paper,
 * section 5.4.3). Otherwise the error names the voters.
 */
export function missingMajority(
  newest: StoppedMember,
  members: readonly StoppedMember[],
): FlotillaError<'QuorumLost'> | undefined {
  const isGiven = (voter: number): boolean => members.some(({ id }) => id === voter);
  const configurations = configurationsOf(newest);
  const isMajority = ({ voters, votersOutgoing }: ConfState): boolean =>
    voters.length > 0 && jointVoteResult(voters.map(isGiven), votersOutgoing.map(isGiven)) === 'won';
  if (configurations.some(isMajority)) return undefined;
  const voters = allVoters(configurations.at(-1) as ConfState);
  const missing = voters.filter((voter) => !isGiven(voter));
  return new FlotillaError('QuorumLost', {
    message:
      voters.length === 0
        ? 'none of these members has received any entry of its group'
        : `the voters are the members ${voters.join(', ')}, and there is no majority without ${missing.join(', ')}`,
    details: { group: ONLY_GROUP, reachable: voters.length - missing.length, voters: voters.length },
    outcome: 'definite',
  });
}

/**
 * Opens a member's machine, and brings it to the end of the log. That goes beyond what the member knows to be
 * committed: a majority may have had those entries, and then they were acknowledged.
 *
 * @param folder Passed to the machine's `open`
 * @throws {FlotillaError} StorageCorrupt if the state and the log do not fit together; the errors of the machine
 */
export async function replayMember(member: StoppedMember, machine: DiskMachine, folder: string): Promise<void> {
  const { id, folders, storage, log } = member;
  const disk: RecoveryDisk = {
    async open(group) {
      const bytes = await machine.open({ group, folder });
      const record = bytes && decode(CHECKPOINT_RECORD, bytes);
      return { folder, record, isOwn: record?.owner === ownerName(id, folders.get(id)) };
    },
    restore: (snapshot) => restoreMachine(machine, storage.snapshots.read(snapshot)),
    // This state never starts as a replica.
    checkpointAt: () => Promise.resolve(),
    doubtCheckpoint: () => undefined,
  };
  const snapshot = (await storage.snapshots.list()).find(({ group }) => group === ONLY_GROUP);
  const plan = await recoverOnDisk(disk, ONLY_GROUP, machine, log, snapshot);
  const reached = plan.restoreFrom?.index ?? 0;
  const entries = plan.log.entries.slice().filter(({ index }) => index > reached);
  await replayCommands(machine, entries);
}

function lastEntryOf({ log }: StoppedMember): { readonly index: number; readonly term: number } {
  return log?.entries.at(-1) ?? log?.snapshotMark ?? { index: 0, term: 0 };
}

/** Many groups have the same member ids, so only the random ids of their folders tell them apart. */
function checkSameGroup(one: StoppedMember, other: StoppedMember): void {
  const shared = [...one.folders.keys()].filter((id) => other.folders.has(id));
  if (shared.length > 0 && shared.every((id) => one.folders.get(id) === other.folders.get(id))) return;
  throw wrongCluster(
    { ours: one.folders.get(one.id) ?? '', theirs: other.folders.get(other.id) ?? '' },
    `${one.name} and ${other.name} belong to different clusters, or their members have never met`,
  );
}

/**
 * The committed configuration, and that after each later change in the log. A leader proposes a change only when the
 * previous one is committed, so the last two suffice. The majorities of two consecutive configurations overlap.
 */
function configurationsOf({ id, log }: StoppedMember): readonly ConfState[] {
  const storage = new MemoryStorage();
  const mark = log?.snapshotMark;
  if (mark !== undefined) storage.applySnapshot({ ...mark, data: NO_BYTES });
  const core = new RawNode({ id, storage, electionTicks: 2, heartbeatTicks: 1, electionJitter: () => 0 });
  let configurations = [storage.initialState().confState];
  for (const entry of log?.entries ?? []) {
    if (entry.type === EntryType.Normal || entry.index <= (mark?.index ?? 0)) continue;
    const isCommitted = entry.index <= (log?.hardState.commit ?? 0);
    configurations = [...(isCommitted ? [] : configurations.slice(-1)), core.applyConfChange(readConfChange(entry))];
  }
  return configurations;
}
