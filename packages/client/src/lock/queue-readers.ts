import { equals } from '@flotilla/bytes';
import { isFlotillaError } from '@flotilla/errors';
import { clientClosed } from '../client-errors.js';
import type { KeyValuePair } from '../data/key-value-pair.js';
import type { KeyCallOptions } from '../data/requests.js';
import type { ObserverParts } from '../presence/live-pairs.js';
import { leaderOf } from './contenders.js';
import type { Leader } from './lock-api.js';
import type { LockKeys } from './lock-keys.js';

const OPERATION = 'observing the election';

/**
 * Gives the leader of an election, then each that follows, and undefined whenever there is none. It reads the leader
 * after a change, so a slow reader misses leaders and gets the newest. Ends without an error when the client closes.
 */
export async function* observeLeader(
  { client, long, outage }: ObserverParts,
  keys: LockKeys,
  options: KeyCallOptions,
): AsyncGenerator<Leader | undefined, void, undefined> {
  if (long.closing.aborted) throw clientClosed(OPERATION, 'definite');
  const { keyspace = 0, signal: given } = options;
  const { key, end } = keys.writers;
  const selector = { key, end: end as Uint8Array };
  const rules = { keyspace, ...(given === undefined ? {} : { signal: given }) };
  let told: KeyValuePair | undefined;
  for (let isFirst = true; ; isFirst = false) {
    try {
      const { kvs, revisions } = await long.wait(
        OPERATION,
        options,
        (signal) =>
          long.retry(keyspace, signal, () =>
            client.range(selector, { keyspace, signal, sortTarget: 'create', limit: 1 }),
          ),
        () => outage(keyspace, key),
      );
      const [first] = kvs;
      if (isFirst || !isSame(told, first)) {
        told = first;
        yield first === undefined ? undefined : leaderOf(first);
      }
      const startRevision = (revisions[0]?.revision ?? 0) + 1;
      // Candidates that only line up behind the leader change nothing.
      for await (const { events } of client.watch(selector, { ...rules, startRevision })) {
        if (events.some(({ kv }) => first === undefined || equals(kv.key, first.key))) break;
      }
    } catch (error) {
      if (long.closing.aborted) return;
      if (!isFlotillaError(error, 'Compacted')) throw error;
    }
  }
}

function isSame(left: KeyValuePair | undefined, right: KeyValuePair | undefined): boolean {
  return left?.createRevision === right?.createRevision && left?.modRevision === right?.modRevision;
}
