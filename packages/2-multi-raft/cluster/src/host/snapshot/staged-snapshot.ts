import type { FlotillaError } from '@flotilla/errors';
import type { ConfState } from '@flotilla/raft-core';
import type { SnapshotMark, SnapshotStore, SnapshotWriter } from '@flotilla/storage';
import { storageCorrupt } from '../errors.js';
import type { PinnedSnapshot } from '../state-machine.js';

/** A snapshot that is written and durable, and takes effect only when it is published. */
export interface StagedSnapshot {
  readonly group: number;
  readonly index: number;
  readonly term: number;
  /** Bytes of its content. */
  readonly size: number;
}

/** The configuration of a group with these voters and no other members. */
export function onlyVoters(voters: readonly number[]): ConfState {
  return { voters, learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
}

/**
 * Writes a state as a partial snapshot into each store. It has no effect, and a later start removes it, unless
 * `publishStaged` completes it.
 *
 * @throws StorageFull, StorageFailed; the partial files are then removed
 */
export async function stageSnapshot(
  stores: readonly SnapshotStore[],
  group: number,
  mark: SnapshotMark,
  state: PinnedSnapshot,
): Promise<StagedSnapshot> {
  const writers: SnapshotWriter[] = [];
  try {
    for (const store of stores) writers.push(await store.create(group, mark));
    let size = 0;
    for await (const piece of state.read()) {
      for (const writer of writers) await writer.write(piece);
      size += piece.length;
    }
    for (const writer of writers) await writer.abort({ keep: true });
    return { group, index: mark.index, term: mark.term, size };
  } catch (error) {
    for (const writer of writers) await writer.abort();
    throw error;
  } finally {
    state.release();
  }
}

/**
 * Completes staged snapshots. The next start finds each beyond its group's log, and installs it. It may be repeated
 * after a crash at any point.
 *
 * @throws StorageCorrupt if one is missing, StorageFailed
 */
export async function publishStaged(
  store: SnapshotStore,
  votersOf: (group: number) => readonly number[],
  staged: readonly StagedSnapshot[],
): Promise<void> {
  const complete = new Map((await store.list()).map(({ group, index }) => [group, index]));
  for (const { group, index, term, size } of staged) {
    if ((complete.get(group) ?? 0) >= index) continue;
    const writer = await store.create(group, { index, term, confState: onlyVoters(votersOf(group)) }, { resume: true });
    if (writer.offset !== size) {
      const found = writer.offset;
      await writer.abort();
      throw notThere(group, size, found);
    }
    await writer.commit();
  }
}

function notThere(group: number, size: number, found: number): FlotillaError<'StorageCorrupt'> {
  const reason = `the state of group ${group} should have ${size} bytes, and ${found} are there`;
  return storageCorrupt(
    { path: 'snapshots', offset: found, reason },
    `the data folder was being recovered or restored, and ${reason}. Run the same command again`,
  );
}
