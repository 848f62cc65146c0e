import { crc32c, utf8Encode } from '@flotilla/bytes/internal';
import type { AnyMachine } from '@flotilla/machine';

/** Tabs of release 0.11 add it too. Without it, their code would always count as newer. */
const RELEASE_RANK = 0.5;

/** Tells which of two tabs has the newer code. */
export interface CodeRank {
  /** Grows with the version, and within a version with the number of commands, queries and indexes. */
  readonly rank: number;
  /** Of the source text of these. */
  readonly checksum: number;
  /** When the tab began to use the code, in ms since 1970. */
  readonly sinceMs: number;
}

export function rankOf({ version, commands, queries, indexes = {} }: AnyMachine, sinceMs: number): CodeRank {
  const functions = [...Object.entries({ ...commands, ...queries }), ...Object.entries(indexes)];
  const checksum = crc32c(utf8Encode(functions.map(([name, code]) => `${name} ${String(code)}`).join()));
  return { rank: version * 1_000_000 + functions.length + RELEASE_RANK, checksum, sinceMs };
}

/** Of two different machines with the same rank, as after an edit or a renaming, the one that came later is newer. */
export function isNewer(one: CodeRank, other: CodeRank): boolean {
  if (one.rank !== other.rank) return one.rank > other.rank;
  return one.checksum !== other.checksum && one.sinceMs > other.sinceMs;
}
