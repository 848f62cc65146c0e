// For the other packages of Flotilla only. These names may change in any release.
export {
  BATCH_BYTES_TARGET,
  CLIENT_ID_BYTES,
  CLUSTER_ID_BYTES,
  FRAME_BYTES_MAX,
  HEARTBEATS_PER_FRAME_MAX,
  HELLO_BYTES_MAX,
  INCARNATION_BYTES,
} from './format-constants.js';
export { decodeControlPush, encodeControlPush } from './frame/control-push.js';
export { encodeOpaqueFrame, frameKind, FrameKind, opaqueFrameBody } from './frame/frame-kind.js';
export { decodeHostHeartbeat, encodeHostHeartbeat } from './frame/host-heartbeat.js';
export { ClientCapability, hasCapability } from './hello/client-capabilities.js';
export { isLaterIncarnation, nextIncarnation } from './hello/cluster-lineage.js';
export {
  CLUSTER_LEVEL_MAX,
  decodeHello,
  decodeRefusal,
  encodeHello,
  encodeRefusal,
  levelCapabilities,
  negotiateVersion,
  SERVING_LEVEL,
  understoodLevel,
} from './hello/hello.js';
export { RAFT_BATCH_VERSION } from './raft-batch/raft-batch-encoder.js';
export {
  decodeSnapshotStreamAnswer,
  decodeSnapshotStreamHeader,
  encodeSnapshotStreamAnswer,
  encodeSnapshotStreamHeader,
} from './snapshot-stream/snapshot-stream.js';
export { CallerSession, type SharedSessionName } from './session-envelope/caller-session.js';
export {
  ANY_VSHARD,
  decodeSessionEnvelope,
  EXPIRED_SESSIONS,
  SESSION_GENERATION_MS,
} from './session-envelope/session-envelope.js';
export { readConfState, writeConfState } from './raft-message/conf-state-codec.js';
// The public names too, so that a file needs only one import of this package.
export * from './index.js';
