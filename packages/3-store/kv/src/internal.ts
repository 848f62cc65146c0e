// For the other packages of Flotilla only. These names may change in any release.
export type { WatchSpec } from '@flotilla/protocol/internal';
export { executeCommand } from './store/command-execution.js';
export { revisionAfterLoss, revisionFloor, SKIPPED_REVISIONS } from './store/revisions.js';
export { encodeSnapshot, SNAPSHOT_VERSION, SnapshotDecoder } from './store/snapshot-codec.js';
export { type WatchChunk, Watcher, WatchHub, type WatchHubLimits, type WatchSink } from './watch/watch-hub.js';
export { hashRange } from './store/range-hash.js';
export type { Version } from './store/version.js';
export {
  deleteWithEntries,
  hasEntryWithin,
  lacksEntries,
  replaceEntries,
  storedHeadOf,
} from './store/index-entries.js';
export { type ImportStamp, importStampOf } from './store/import-stamps.js';
export { type CopyKind, copyKindOf, hasCopies, unmarkIfRemoved } from './store/copy-marks.js';
export { heldSince, importedSince } from './store/replaced-heads.js';
export { KvGroups } from './state-machine/kv-groups.js';
