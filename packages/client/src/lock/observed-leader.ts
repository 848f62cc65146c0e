import { equals } from '@flotilla/bytes';
import { isFlotillaError } from '@flotilla/errors';
import type { KeyValueClient } from '../client-face.js';
import type { KeyValuePair } from '../data/key-value-pair.js';
import type { CallOptions } from '../data/requests.js';
import { leaderOf } from './contenders.js';
import type { Leader } from './lock-face.js';
import type { LockKeys } from './lock-keys.js';

/**
 * Gives the leader of an election, then each that follows, and undefined whenever there is none. Leaders between two
 * looks may be missed. Ends with the signal's reason.
 */
export async function* observeLeader(
  client: KeyValueClient,
  keys: LockKeys,
  keyspace: number,
  { signal }: Pick<CallOptions, 'signal'>,
): AsyncGenerator<Leader | undefined, void, undefined> {
  const { key, end } = keys.writers;
  const selector = { key, end: end as Uint8Array };
  const rules = { keyspace, ...(signal === undefined ? {} : { signal }) };
  let told: KeyValuePair | undefined;
  for (let isFirst = true; ; isFirst = false) {
    const { kvs, revisions } = await client.range(selector, { ...rules, sortTarget: 'create', limit: 1 });
    const [first] = kvs;
    if (isFirst || !isSame(told, first)) {
      told = first;
      yield first === undefined ? undefined : leaderOf(first);
    }
    const startRevision = (revisions[0]?.revision ?? 0) + 1;
    try {
      // Candidates that only line up behind the leader change nothing.
      for await (const { events } of client.watch(selector, { ...rules, startRevision })) {
        if (events.some(({ kv }) => first === undefined || equals(kv.key, first.key))) break;
      }
    } catch (error) {
      if (!isFlotillaError(error, 'Compacted')) throw error;
    }
  }
}

function isSame(left: KeyValuePair | undefined, right: KeyValuePair | undefined): boolean {
  return left?.createRevision === right?.createRevision && left?.modRevision === right?.modRevision;
}
