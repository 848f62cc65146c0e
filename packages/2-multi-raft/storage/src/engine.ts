export { PackedEntries } from './log/packed-entries.js';
