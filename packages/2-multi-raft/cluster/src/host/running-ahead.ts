/**
 * What a machine on disk declares if its files may be ahead of its checkpoint. Applying the log from the checkpoint
 * must then make them right again, whatever part of the later commands they hold.
 *
 * Commands go on during its checkpoints, and checkpoints go on while its snapshots are read.
 */
export interface RunningAhead {
  /** Pins the state as of the last command. Returns the function that stores it, as `checkpoint` would. */
  pinCheckpoint(): (record: Uint8Array) => Promise<void>;
  /** Present if a snapshot for a peer may leave out what that peer has. */
  readonly partialSnapshots?: PartialSnapshots | undefined;
  /** True while it keeps files that only a replay needs. */
  readonly wantsCheckpoint: boolean;
  /** True while its disk has little room. The logs of many groups could otherwise fill that. */
  readonly wantsShortLog: boolean;
  /** True while its leader does work that another one would have to begin anew. */
  readonly hasLongWork: boolean;
  /** Counts the entries that it has applied to files. A short one may stand for much work. */
  readonly fileEntries: number;
}

/**
 * A **base** says how much of the history a replica has, in the machine's own count; 0 is nothing. A snapshot since a
 * base serves any replica with that base or a higher one.
 */
export interface PartialSnapshots {
  /** Asks a peer. Rejects if it does not answer, since a full snapshot may cost far more than another attempt. */
  baseOf(peer: number): Promise<number>;
  /** About how much disk a peer needs to restore a snapshot since that base. */
  restoredBytes(base: number): number;
  /** While `pin` runs, the machine's `snapshot` gives one since that base. */
  since<T>(base: number, pin: () => T): T;
}
