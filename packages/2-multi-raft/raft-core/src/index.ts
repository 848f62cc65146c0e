/**
 * Raft as a pure step function, without I/O, clocks or dependencies.
 *
 * @module
 */
export { decodeConfChange, decodeConfChangeV2, type MalformedConfChange } from './conf-change/codec.js';
export {
  type ConfChange,
  type ConfChangeSingle,
  ConfChangeTransition,
  ConfChangeType,
  type ConfChangeV2,
} from './conf-change/conf-change.js';
export type { ConfChangeError } from './conf-change/changer.js';
export type { Configuration } from './conf-change/configuration.js';
export { RaftInvariantError } from './invariant.js';
export { type Entry, EntryType } from './log/entry.js';
export { MemoryStorage } from './log/memory-storage.js';
export type { ConfState, Snapshot } from './log/snapshot.js';
export type { HardState, Storage } from './log/storage.js';
export { createMessage } from './message/create.js';
export { LOCAL_APPEND_THREAD, LOCAL_APPLY_THREAD, type Message, MessageType, NO_NODE } from './message/message.js';
export type { RawNodeConfig, ReadOnlyOption } from './raw-node/config.js';
export type * from './raw-node/propose-result.js';
export type { BootstrapPeer } from './raw-node/bootstrap.js';
export { RawNode } from './raw-node/raw-node.js';
export { type AppendWork, type ApplyWork, type ReadState, type Ready, Role, type SoftState } from './raw-node/ready.js';
export type { Status } from './raw-node/status.js';
export type { StepResult } from './raw-node/step-result.js';
export type * from './trace/election-events.js';
export type * from './trace/log-events.js';
export type * from './trace/membership-events.js';
export type * from './trace/node-events.js';
export type * from './trace/replication-events.js';
export type * from './trace/snapshot-events.js';
export type * from './trace/trace-event.js';
export type * from './trace/transfer-events.js';
export { TraceKind } from './trace/trace-kind.js';
export { ProgressState, type ProgressStatus } from './tracker/progress.js';
