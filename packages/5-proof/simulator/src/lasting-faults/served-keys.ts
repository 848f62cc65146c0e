import { utf8Encode } from '@flotilla/bytes/internal';
import type { ClusterNode } from '@flotilla/cluster';
import { isFlotillaError } from '@flotilla/errors';
import { groupOfVshard, type RoutingTable, vshardOfKey } from '@flotilla/routing';

/** With several keys, both halves of a split are likely to have one. */
const KEYS_PER_GROUP = 4;
/**
 * A key is served if one of these calls succeeds. Together they outlast an election, and an outage of a server that
 * flaps.
 */
const ATTEMPTS = 4;
const CALL_MS = 5_000;

/** A key that is probed, and the group that had it before the faults. */
export interface ProbedKey {
  readonly key: string;
  readonly group: number;
}

/** Some keys of each data group. */
export function keysToProbe(routing: RoutingTable): ProbedKey[] {
  const keys: ProbedKey[] = [];
  for (let number = 0; keys.length < KEYS_PER_GROUP * (routing.groups.size - 1); number++) {
    const key = `key ${number}`;
    const group = groupOfVshard(routing, vshardOfKey(utf8Encode(key))) ?? 0;
    if (keys.filter((each) => each.group === group).length < KEYS_PER_GROUP) keys.push({ key, group });
  }
  return keys;
}

/**
 * Writes a line to each key, through the nodes in turn. Resolves to the keys that take none.
 *
 * @param name Of this probe
 */
export async function unservedKeys(
  nodes: readonly ClusterNode[],
  keys: readonly ProbedKey[],
  name: string,
): Promise<ProbedKey[]> {
  const isServed = async ({ key }: ProbedKey, at: number): Promise<boolean> => {
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      const node = nodes[(at + attempt) % nodes.length];
      try {
        if (await node?.call(key, utf8Encode(`${name} ${attempt} ${key}`), { timeoutMs: CALL_MS })) return true;
      } catch (error) {
        if (!isFlotillaError(error) || error.code === 'Internal') throw error;
      }
    }
    return false;
  };
  const served = await Promise.all(keys.map(isServed));
  return keys.filter((_, at) => served[at] !== true);
}
