// The bytes of calls and of stored instances. Both are of cluster level 3.
import { blob, type Codec, rest, struct, u32, utf8, varint, versioned } from '@flotilla/bytes/internal';
import { VALUE_BYTES_MAX } from '@flotilla/kv/protocol';

/** A command or a query, with its arguments. The leader sets the first three fields of a command. */
export interface Call {
  /** The version of the machine that runs it, unless the instance has a later one. */
  readonly version: number;
  /** Since 1970. */
  readonly timeMs: number;
  readonly seed: number;
  readonly name: string;
  /** An encoded array. */
  readonly args: Uint8Array;
}

export const CALL: Codec<Call> = versioned(
  1,
  struct({ version: varint, timeMs: varint, seed: varint, name: utf8(), args: blob() }),
);

/** A call may be stored as one value, with its name. */
export const ARGUMENT_BYTES_MAX: number = VALUE_BYTES_MAX - 4_096;
export const STATE_BYTES_MAX: number = 16 * 1_048_576;
/** A state up to this size is in the head, and each command saves it. A larger one is in parts. */
export const INLINE_BYTES_MAX = 4_096;
export const PART_BYTES: number = 256 * 1_024;

/** The first key of an instance, which each change rewrites. The state is the saved one, followed by `calls` calls. */
export interface Head {
  /** The machine's version for the saved state; 0 if none is saved. */
  readonly version: number;
  /** The time of the last change. */
  readonly timeMs: number;
  /** The size of the saved state. */
  readonly bytes: number;
  readonly calls: number;
  /** The size and the CRC32C of what those calls changed. */
  readonly changedBytes: number;
  readonly changesHash: number;
  /** The saved state, if it is small. */
  readonly inline: Uint8Array;
}

export const HEAD: Codec<Head> = versioned(
  1,
  struct({
    version: varint,
    timeMs: varint,
    bytes: varint,
    calls: varint,
    changedBytes: varint,
    changesHash: u32,
    inline: rest,
  }),
);

/** The head of an instance that does not exist. */
export const NO_HEAD: Head = {
  version: 0,
  timeMs: 0,
  bytes: 0,
  calls: 0,
  changedBytes: 0,
  changesHash: 0,
  inline: new Uint8Array(0),
};

export function partCount(bytes: number): number {
  return bytes <= INLINE_BYTES_MAX ? 0 : Math.ceil(bytes / PART_BYTES);
}
