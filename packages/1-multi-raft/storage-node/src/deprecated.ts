// Names that index.ts keeps only because a release offered them.
export {
  /** @deprecated Internal to Flotilla. */ makeFolders,
  /** @deprecated Internal to Flotilla. */ storageError,
} from './internal.js';
