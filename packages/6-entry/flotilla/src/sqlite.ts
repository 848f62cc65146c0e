/**
 * SQLite under Raft, for Node and Deno.
 *
 * @module
 */
export * from '@flotilla/sqlite';
