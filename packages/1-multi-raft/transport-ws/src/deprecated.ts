// Names that index.ts keeps only because a release offered them.
export { /** @deprecated Internal to Flotilla. */ hasLastDescriptor } from './internal.js';
