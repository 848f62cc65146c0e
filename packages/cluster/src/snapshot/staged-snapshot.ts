import { FlotillaError } from '@flotilla/errors';
import type { ConfState } from '@flotilla/raft-core';
import type { SnapshotMark, SnapshotStore } from '@flotilla/storage';
import type { PinnedSnapshot } from '../state-machine.js';

/** A snapshot that is written and durable, and takes effect only when it is published. */
export interface StagedSnapshot {
  readonly group: number;
  readonly index: number;
  readonly term: number;
  /** Bytes of its content. */
  readonly size: number;
}

/** The configuration of a group with one voter. */
export function soleVoter(node: number): ConfState {
  return { voters: [node], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
}

/**
 * Writes a state as a partial snapshot. It has no effect, and a later start removes it, unless `publishStaged`
 * completes it.
 *
 * @throws StorageFull, StorageFailed: nothing of it stays
 */
export async function stageSnapshot(
  store: SnapshotStore,
  group: number,
  mark: SnapshotMark,
  state: PinnedSnapshot,
): Promise<StagedSnapshot> {
  const writer = await store.create(group, mark);
  try {
    for await (const piece of state.read()) await writer.write(piece);
    const { index, term } = mark;
    const staged = { group, index, term, size: writer.offset };
    await writer.abort({ keep: true });
    return staged;
  } catch (error) {
    await writer.abort();
    throw error;
  } finally {
    state.release();
  }
}

/**
 * Completes staged snapshots of groups whose one voter is `node`. The start of the groups then finds each beyond its
 * log, and installs it. May be repeated after a crash at any place.
 *
 * @throws StorageCorrupt where one is not there any more, StorageFailed
 */
export async function publishStaged(
  store: SnapshotStore,
  node: number,
  staged: readonly StagedSnapshot[],
): Promise<void> {
  const complete = new Map((await store.list()).map(({ group, index }) => [group, index]));
  for (const { group, index, term, size } of staged) {
    if ((complete.get(group) ?? 0) >= index) continue;
    const writer = await store.create(group, { index, term, confState: soleVoter(node) }, { resume: true });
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
  return new FlotillaError('StorageCorrupt', {
    message: `the data folder was being recovered or restored, and ${reason}. Run the same command again`,
    details: { path: 'snapshots', offset: found, reason },
  });
}
