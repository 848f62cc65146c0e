import { concat } from '@flotilla/bytes';
import { protocolViolation } from '../decoding.js';

/** Kinds of frame on the ordered lane, stored in the first byte. The numbers must not change or be reused. */
export const FrameKind = {
  /** Raft messages of many groups: `decodeRaftBatch`. */
  RaftBatch: 1,
  /** Liveness of a pair of nodes: `decodeHostHeartbeat`. */
  HostHeartbeat: 2,
  /** Topology and routing from group 0's leader: `decodeControlPush`. */
  ControlPush: 3,
  /** Opaque bytes of a state machine's own protocol (watch events): `opaqueFrameBody`. */
  Opaque: 4,
} as const;
export type FrameKind = (typeof FrameKind)[keyof typeof FrameKind];

/**
 * Returns the kind of a frame without reading the rest.
 *
 * @throws {FlotillaError} MalformedFrame for an empty frame or an unknown kind.
 */
export function frameKind(frame: Uint8Array): FrameKind {
  const kind = frame[0];
  switch (kind) {
    case 1:
    case 2:
    case 3:
    case 4:
      return kind;
    case undefined:
      throw protocolViolation('empty frame');
    default:
      throw protocolViolation(`unknown frame kind ${kind}`);
  }
}

/** Encodes a frame of kind `Opaque`: the kind byte, then the body. */
export function encodeOpaqueFrame(body: Uint8Array): Uint8Array {
  return concat([Uint8Array.of(FrameKind.Opaque), body]);
}

/** Returns the body of a frame of kind `Opaque` as a view. @throws {FlotillaError} MalformedFrame */
export function opaqueFrameBody(frame: Uint8Array): Uint8Array {
  if (frame[0] !== FrameKind.Opaque) throw protocolViolation('not an opaque frame');
  return frame.subarray(1);
}
