// The keys that a restore adds to those of its backup.
import { utf8Encode } from '@flotilla/bytes/internal';
import type { BackupParts } from '@flotilla/kv/internal/backup';
import {
  keyspacePrefix,
  restoreMarkOf,
  SHARDED_KEYSPACE,
  type StoredPair,
  toOneByteString,
} from '@flotilla/protocol/internal';

const keyOf = ({ key }: StoredPair): string => toOneByteString(key);
const byKey = (one: StoredPair, other: StoredPair): number => (keyOf(one) < keyOf(other) ? -1 : 1);

/** The marks that keep all effects in a group from starting. @param vshards The group of each vShard */
export function restoreMarks(vshards: readonly number[], group: number): StoredPair[] {
  return vshards.flatMap((owner, vshard) => {
    if (owner !== group) return [];
    const key = utf8Encode(keyspacePrefix(SHARDED_KEYSPACE) + restoreMarkOf(vshard));
    return { key, value: new Uint8Array(0), createRevision: 1, modRevision: 1, version: 1, lease: 0 };
  });
}

/** Adds pairs to each group. They replace those with the same keys, and all stay in the order of their keys. */
export async function* withAddedPairs(parts: BackupParts, addedTo: (group: number) => StoredPair[]): BackupParts {
  let added: StoredPair[] = [];
  for (;;) {
    const { done, value: part } = await parts.next();
    if (added.length > 0 && (done === true || part.kind !== 'pairs')) yield { kind: 'pairs', pairs: added.splice(0) };
    if (done === true) return part;
    if (part.kind === 'group') added = addedTo(part.group).toSorted(byKey);
    if (part.kind !== 'pairs') {
      yield part;
      continue;
    }
    const [last = ''] = part.pairs.slice(-1).map(keyOf);
    const due = added.splice(0, added.findLastIndex((pair) => keyOf(pair) <= last) + 1);
    const replaced = new Set(due.map(keyOf));
    yield due.length === 0
      ? part
      : { ...part, pairs: [...part.pairs.filter((pair) => !replaced.has(keyOf(pair))), ...due].sort(byKey) };
  }
}
