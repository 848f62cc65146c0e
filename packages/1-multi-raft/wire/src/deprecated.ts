// Names that index.ts keeps only because a release offered them.
export {
  /** @deprecated Internal to Flotilla. */ BATCH_BYTES_TARGET,
  /** @deprecated Internal to Flotilla. */ CLIENT_ID_BYTES,
  /** @deprecated Internal to Flotilla. */ CLUSTER_ID_BYTES,
  /** @deprecated Internal to Flotilla. */ FRAME_BYTES_MAX,
  /** @deprecated Internal to Flotilla. */ HEARTBEATS_PER_FRAME_MAX,
  /** @deprecated Internal to Flotilla. */ HELLO_BYTES_MAX,
  /** @deprecated Internal to Flotilla. */ INCARNATION_BYTES,
} from './format-constants.js';
export { /** @deprecated Internal to Flotilla. */ decodeControlPush } from './frame/control-push.js';
export { /** @deprecated Internal to Flotilla. */ opaqueFrameBody } from './frame/frame-kind.js';
export { /** @deprecated Internal to Flotilla. */ decodeHostHeartbeat } from './frame/host-heartbeat.js';
export {
  /** @deprecated Internal to Flotilla. */ isLaterIncarnation,
  /** @deprecated Internal to Flotilla. */ nextIncarnation,
} from './hello/cluster-lineage.js';
export {
  /** @deprecated Internal to Flotilla. */ CLUSTER_LEVEL_MAX,
  /** @deprecated Internal to Flotilla. */ levelCapabilities,
  /** @deprecated Internal to Flotilla. */ understoodLevel,
} from './hello/hello.js';
export { /** @deprecated Internal to Flotilla. */ RAFT_BATCH_VERSION } from './raft-batch/raft-batch-encoder.js';
export {
  /** @deprecated Internal to Flotilla. */ decodeSnapshotStreamAnswer,
  /** @deprecated Internal to Flotilla. */ decodeSnapshotStreamHeader,
} from './snapshot-stream/snapshot-stream.js';
