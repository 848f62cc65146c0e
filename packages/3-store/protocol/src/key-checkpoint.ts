import { type Codec, list, struct, varint } from '@flotilla/bytes/internal';

/** What the wall clock of a node would have shown when the time of its group's keys was 0; rather more than less. */
export interface ClockOrigin {
  /** 0 stands for the machine that restored the group from a backup. */
  readonly node: number;
  readonly wallClockMs: number;
}

/** Deletes keys that are due at the time in its command. Only the group's leader proposes it. */
export interface KeyCheckpointOperation {
  readonly kind: 'keyCheckpoint';
  /** The keys to delete, in the command's keyspace. Empty: those of the whole group that were due first. */
  readonly keys: readonly Uint8Array[];
  /** Replaces the origins of the group, unless it is empty. */
  readonly origins: readonly ClockOrigin[];
}

export const CLOCK_ORIGINS: Codec<readonly ClockOrigin[]> = list(struct({ node: varint, wallClockMs: varint }));
