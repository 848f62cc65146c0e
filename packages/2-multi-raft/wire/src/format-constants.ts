/** Maximum size of a frame: 8 MiB, the default of `TransportLimits.frameBytesMax`. */
export const FRAME_BYTES_MAX: number = 8_388_608;

/** Batches are split into frames of at most 1 MiB. Only a single larger message makes a larger frame. */
export const BATCH_BYTES_TARGET: number = 1_048_576;

/**
 * Maximum number of heartbeats, and of heartbeat responses, in one frame. Without a limit, a few bytes could announce a
 * huge number of them.
 */
export const HEARTBEATS_PER_FRAME_MAX = 16_384;

/** Maximum size of a hello or refusal, in bytes. */
export const HELLO_BYTES_MAX = 4096;

/** Size of a cluster id, in bytes; as text it has 32 hexadecimal digits. */
export const CLUSTER_ID_BYTES = 16;

/** Size of a node's incarnation, in bytes; as text it has 16 hexadecimal digits. */
export const INCARNATION_BYTES = 8;

/** Size of a session's client id, in bytes. */
export const CLIENT_ID_BYTES = 16;

/** The wire versions that this build supports. */
export const WIRE_VERSIONS: VersionRange = { min: 1, max: 1 };

/** Versions from `min` to `max`, inclusive; integers from 1 to 65,535. */
export interface VersionRange {
  readonly min: number;
  readonly max: number;
}
