// Names that index.ts keeps only because a release offered them.
export {
  /** @deprecated Internal to Flotilla. */ encodeSnapshot,
  /** @deprecated Internal to Flotilla. */ executeCommand,
  /** @deprecated Internal to Flotilla. */ SKIPPED_REVISIONS,
  /** @deprecated Internal to Flotilla. */ SNAPSHOT_VERSION,
  /** @deprecated Internal to Flotilla. */ SnapshotDecoder,
  /** @deprecated Internal to Flotilla. */ type WatchChunk,
  /** @deprecated Internal to Flotilla. */ Watcher,
  /** @deprecated Internal to Flotilla. */ WatchHub,
  /** @deprecated Internal to Flotilla. */ type WatchHubLimits,
  /** @deprecated Internal to Flotilla. */ type WatchSink,
  /** @deprecated Internal to Flotilla. */ type WatchSpec,
} from './internal.js';
