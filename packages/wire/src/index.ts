/**
 * Codecs for Raft's messages and for the rest of the wire protocol.
 *
 * @module
 */
export { type VersionRange, WIRE_VERSIONS } from './format-constants.js';
export { type ControlPush, encodeControlPush } from './frame/control-push.js';
export { encodeOpaqueFrame, frameKind, FrameKind } from './frame/frame-kind.js';
export { encodeHostHeartbeat, type HostHeartbeat } from './frame/host-heartbeat.js';
export {
  decodeHello,
  decodeRefusal,
  encodeHello,
  encodeRefusal,
  type Hello,
  negotiateVersion,
  type Role,
} from './hello/hello.js';
export { decodeRaftBatch, type RaftBatch } from './raft-batch/raft-batch-decoder.js';
export { RaftBatchEncoder, type RaftBatchEncoderOptions } from './raft-batch/raft-batch-encoder.js';
export { readConfState, writeConfState } from './raft-message/conf-state-codec.js';
export { decodeRaftMessage, encodeRaftMessage } from './raft-message/single-message.js';
export {
  type BareCommand,
  decodeSessionEnvelope,
  encodeSessionEnvelope,
  type ExpiredSession,
  type ExpireSessions,
  type RegisterSession,
  type SessionCommand,
  type SessionEnvelope,
} from './session-envelope/session-envelope.js';
export {
  encodeSnapshotStreamAnswer,
  encodeSnapshotStreamHeader,
  type SnapshotStreamAnswer,
  type SnapshotStreamHeader,
} from './snapshot-stream/snapshot-stream.js';
export type {
  GroupReport,
  MoveReport,
  NodeReport,
  OtherGroupReport,
  PeerReport,
  TrailingVoterReport,
} from './status/node-report.js';

export {
  /** @deprecated Internal to Flotilla. */ BATCH_BYTES_TARGET,
  /** @deprecated Internal to Flotilla. */ CLIENT_ID_BYTES,
  /** @deprecated Internal to Flotilla. */ CLUSTER_ID_BYTES,
  /** @deprecated Internal to Flotilla. */ CLUSTER_LEVEL_MAX,
  /** @deprecated Internal to Flotilla. */ decodeControlPush,
  /** @deprecated Internal to Flotilla. */ decodeHostHeartbeat,
  /** @deprecated Internal to Flotilla. */ decodeSnapshotStreamAnswer,
  /** @deprecated Internal to Flotilla. */ decodeSnapshotStreamHeader,
  /** @deprecated Internal to Flotilla. */ FRAME_BYTES_MAX,
  /** @deprecated Internal to Flotilla. */ HEARTBEATS_PER_FRAME_MAX,
  /** @deprecated Internal to Flotilla. */ HELLO_BYTES_MAX,
  /** @deprecated Internal to Flotilla. */ INCARNATION_BYTES,
  /** @deprecated Internal to Flotilla. */ isLaterIncarnation,
  /** @deprecated Internal to Flotilla. */ levelCapabilities,
  /** @deprecated Internal to Flotilla. */ nextIncarnation,
  /** @deprecated Internal to Flotilla. */ opaqueFrameBody,
  /** @deprecated Internal to Flotilla. */ RAFT_BATCH_VERSION,
  /** @deprecated Internal to Flotilla. */ understoodLevel,
} from './internal.js';
