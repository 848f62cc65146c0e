// For the other packages of Flotilla only. These names may change in any release.
export { syntaxOf } from './function-syntax.js';
export { codeFilesOf } from './machine-files.js';
export { type OwnFiles, ownFilesOf, type ResolvedImport } from './own-files.js';
export { readablePathOf } from './readable-files.js';
export { type SourceToken, sourceTokensOf } from './source-tokens.js';
