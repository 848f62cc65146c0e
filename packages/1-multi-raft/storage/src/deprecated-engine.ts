// Names that engine.ts keeps only because a release offered them.
export {
  /** @deprecated Internal to Flotilla. */ asStorageError,
  /** @deprecated Internal to Flotilla. */ corrupt,
  /** @deprecated Internal to Flotilla. */ decodeGroupWrite,
  /** @deprecated Internal to Flotilla. */ encodeGroupWrite,
  /** @deprecated Internal to Flotilla. */ failed,
  /** @deprecated Internal to Flotilla. */ full,
  /** @deprecated Internal to Flotilla. */ GroupState,
  /** @deprecated Internal to Flotilla. */ groupWriteBytesMax,
  /** @deprecated Internal to Flotilla. */ incompatible,
  /** @deprecated Internal to Flotilla. */ invalid,
  /** @deprecated Internal to Flotilla. */ LogShape,
  /** @deprecated Internal to Flotilla. */ OpenLogs,
} from './internal-engine.js';
