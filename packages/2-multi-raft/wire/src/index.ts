/**
 * Codecs for Raft's messages and for the rest of the wire protocol.
 *
 * @module
 */
export { type VersionRange, WIRE_VERSIONS } from './format-constants.js';
export type { ControlPush } from './frame/control-push.js';
export type { HostHeartbeat } from './frame/host-heartbeat.js';
export type { Hello, Role } from './hello/hello.js';
export { decodeRaftBatch, type RaftBatch } from './raft-batch/raft-batch-decoder.js';
export { RaftBatchEncoder, type RaftBatchEncoderOptions } from './raft-batch/raft-batch-encoder.js';
export { decodeRaftMessage, encodeRaftMessage } from './raft-message/single-message.js';
export {
  type BareCommand,
  encodeSessionEnvelope,
  type ExpiredSession,
  type ExpireSessions,
  type RegisterSession,
  type SessionCommand,
  type SessionEnvelope,
} from './session-envelope/session-envelope.js';
export type { SnapshotStreamAnswer, SnapshotStreamHeader } from './snapshot-stream/snapshot-stream.js';
export type {
  GroupReport,
  MoveReport,
  NodeReport,
  OtherGroupReport,
  PeerReport,
  TrailingVoterReport,
} from './status/node-report.js';
