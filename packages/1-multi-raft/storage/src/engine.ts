export { PackedEntries } from './log/packed-entries.js';
export * from './deprecated-engine.js';
