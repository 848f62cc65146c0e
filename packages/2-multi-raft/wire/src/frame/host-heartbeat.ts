import { encode, prefixed, struct, u8, varint } from '@flotilla/bytes/internal';
import { decodeAll, firstVersion } from '../decoding.js';
import { FrameKind } from './frame-kind.js';

/** Sent once per period for each pair of nodes, regardless of how many groups they share. */
export interface HostHeartbeat {
  /** The sender's host epoch. It changes with each start of the node. */
  readonly hostEpoch: number;
  /** The highest cluster epoch that the sender has seen. */
  readonly clusterEpoch: number;
  /** Counts the sender's heartbeats to this receiver on this connection, from 1. */
  readonly sequence: number;
  /**
   * The last sequence received from the other side; 0: none yet. It proves that both directions work, and measures the
   * round trip.
   */
  readonly echo: number;
  /** The sender's versions of the topology and the routing table, so that a stale side can ask for newer ones. */
  readonly topologyVersion: number;
  readonly routingVersion: number;
}

const FIELDS = struct<HostHeartbeat>({
  hostEpoch: varint,
  clusterEpoch: varint,
  sequence: varint,
  echo: varint,
  topologyVersion: varint,
  routingVersion: varint,
});
const FRAME = prefixed(u8, FrameKind.HostHeartbeat, 'not a host heartbeat', firstVersion('a host heartbeat', FIELDS));

/** Encodes a frame of kind `HostHeartbeat`. */
export function encodeHostHeartbeat(heartbeat: HostHeartbeat): Uint8Array {
  return encode(FRAME, heartbeat);
}

/** Decodes a frame of kind `HostHeartbeat`. @throws {FlotillaError} MalformedFrame, IncompatibleVersion */
export function decodeHostHeartbeat(frame: Uint8Array): HostHeartbeat {
  return decodeAll('host heartbeat', frame, FRAME.read);
}
