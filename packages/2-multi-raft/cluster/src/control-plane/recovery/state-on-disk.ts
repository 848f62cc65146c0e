// How a recovery reads a machine on disk. It replays the log in a copy, so the replica's own files stay as they are.
import { decode } from '@flotilla/bytes/internal';
import type { SnapshotMark } from '@flotilla/storage';
import { CHECKPOINT_RECORD } from '../../host/snapshot/checkpoint-record.js';
import type { StateMachine } from '../../host/state-machine.js';

export interface RecoveryFolders {
  /** The folder of a replica. */
  own(group: number): string;
  /** Resolves to an empty folder for the copy of a group. @param keepsEarlier Whether the other copies are needed */
  empty(group: number, keepsEarlier: boolean): Promise<string>;
}

/** Undefined if the folder has no checkpoint. */
export async function checkpointIn(
  machine: StateMachine,
  group: number,
  folder: string,
): Promise<SnapshotMark | undefined> {
  try {
    const record = await machine.open?.({ group, folder });
    return record && decode(CHECKPOINT_RECORD, record).mark;
  } finally {
    await machine.close?.();
  }
}

/** A snapshot as of the checkpoint. */
export async function* stateIn(
  machine: StateMachine,
  group: number,
  folder: string,
): AsyncGenerator<Uint8Array, void, undefined> {
  await machine.open?.({ group, folder });
  const pinned = machine.snapshot();
  try {
    yield* pinned.read();
  } finally {
    pinned.release();
    await machine.close?.();
  }
}
