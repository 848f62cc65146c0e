// Names that index.ts keeps only because a release offered them.
export { /** @deprecated Internal to Flotilla. */ groupsOf } from './admin/group-summaries.js';
export { /** @deprecated Internal to Flotilla. */ CLIENT_OPTION_NAMES } from './client-options.js';
