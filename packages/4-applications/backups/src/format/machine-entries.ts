// The entries of an index for a cluster of state machines over bytes. Only an index of version 3 has them.
import { blob, type Codec, list, mapOf, struct, utf8, varint } from '@flotilla/bytes/internal';
import { type Chunk, CHUNK } from './entries.js';

/** The cluster's `RecordKeys`, which a restore passes on. Each series of such a cluster has this entry. */
export const RECORD_KEY = 'k';
export const RECORD_VALUES: Codec<ReadonlyMap<string, Uint8Array>> = mapOf(utf8(), blob());

/** The snapshot of a group. In a partial index, its pages may be of several snapshots. */
export interface StateEntry {
  /** Those of the last log entry in the snapshot. */
  readonly index: number;
  readonly term: number;
  readonly bytes: number;
}

export const STATE: Codec<StateEntry> = struct({ index: varint, term: varint, bytes: varint });

export function stateKey(group: number): string {
  return `g${group}`;
}

export interface StateChunk {
  /** The number of its plain bytes. */
  readonly size: number;
  readonly chunk: Chunk;
}

/** Consecutive chunks of a snapshot. The pages of a group are numbered from 0, without gaps. */
export const STATE_PAGE: Codec<readonly StateChunk[]> = list(struct<StateChunk>({ size: varint, chunk: CHUNK }));

export function statePageKey(group: number, page: number): string {
  return `m${group}/${page}`;
}

/** Whether a reader of index version 2 would overlook an entry, and so restore an empty store. */
export function isOfMachines(key: string): boolean {
  return 'kgm'.includes(key.charAt(0));
}
