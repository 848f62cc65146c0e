/**
 * SQLite under Raft, for Node and Deno.
 *
 * @module
 */
export { sqliteInMemory } from './in-memory.js';
export { replicateSqlite } from './replicate-sqlite.js';
export type * from './sqlite-api.js';
export { defineDatabase } from './tenants/define-database.js';
export type * from './tenants/tenants-api.js';
export { type InstanceKey, NO_KEY } from '@flotilla/machine';
