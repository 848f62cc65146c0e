import {
  blob,
  type Codec,
  encode,
  merge,
  optionalFields,
  prefixed,
  struct,
  u8,
  varint,
} from '@flotilla/bytes/internal';
import { decodeAll, firstVersion } from '../decoding.js';
import { FrameKind } from './frame-kind.js';

/**
 * Topology and routing from the leader of group 0, for a node outside group 0. The receiver refuses it if its epoch is
 * stale.
 */
export interface ControlPush {
  readonly clusterEpoch: number;
  /** The index in group 0 that the parts reflect. */
  readonly index: number;
  /** Encoded ClusterTopology (@flotilla/routing). */
  readonly topology: Uint8Array | undefined;
  /** Encoded RoutingTable (@flotilla/routing). */
  readonly routing: Uint8Array | undefined;
}

const FIELDS: Codec<ControlPush> = /* @__PURE__ */ (() =>
  merge(struct({ clusterEpoch: varint, index: varint }), optionalFields({ topology: blob(), routing: blob() })))();
const FRAME = /* @__PURE__ */ (() =>
  prefixed(u8, FrameKind.ControlPush, 'not a control push', firstVersion('a control push', FIELDS)))();

/** Encodes a frame of kind `ControlPush`. */
export function encodeControlPush(push: ControlPush): Uint8Array {
  return encode(FRAME, push);
}

/**
 * Decodes a frame of kind `ControlPush`; the parts are views.
 * @throws {FlotillaError} MalformedFrame, IncompatibleVersion
 */
export function decodeControlPush(frame: Uint8Array): ControlPush {
  return decodeAll('control push', frame, FRAME.read);
}
