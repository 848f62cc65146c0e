import type { KeyValueClient } from '../client-api.js';
import { type KeyValuePair, losslessText } from '../data/key-value-pair.js';
import type { KeyCallOptions } from '../data/requests.js';
import type { Contender, Leader } from './lock-api.js';
import type { LockKeys } from './lock-keys.js';

/** Reads a queue as of one revision, in order of arrival. */
export async function readContenders(
  client: KeyValueClient,
  keys: LockKeys,
  options: KeyCallOptions,
): Promise<Contender[]> {
  const pairs: KeyValuePair[] = [];
  for await (const pair of client.scan({ prefix: keys.prefix }, options)) pairs.push(pair);
  pairs.sort((a, b) => a.createRevision - b.createRevision);
  let onlyReaders = true;
  return pairs.map((pair, at) => {
    const shared = keys.isShared(pair.key);
    onlyReaders &&= shared;
    return Object.assign(leaderOf(pair), { lease: pair.lease, shared, holds: at === 0 || onlyReaders });
  });
}

/** `bytes` is not enumerable, so that a leader prints and compares as its text and token. */
export function leaderOf({ value, createRevision }: KeyValuePair): Leader {
  const leader = { value: losslessText(value), token: createRevision, bytes: value };
  return Object.defineProperty(leader, 'bytes', { enumerable: false });
}
