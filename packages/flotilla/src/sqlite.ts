/**
 * SQLite under Raft, for Node and Deno.
 *
 * @module
 */
export { replicateSqlite } from './sqlite/replicate-sqlite.js';
export type * from './sqlite/sqlite-api.js';
