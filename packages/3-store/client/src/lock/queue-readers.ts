import { equals } from '@flotilla/bytes';
import { checkOptionNames, checkOptions, FLAG, isFlotillaError, type Rules } from '@flotilla/errors/internal';
import { lockNameOf, lockNamesPrefix } from '@flotilla/protocol/internal';
import type { KeyAccess } from '../client-api.js';
import { clientClosed } from '../client-errors.js';
import type { Coordination } from '../coordination.js';
import { type BytesLike, bytesOf, KEY_CALL_RULES, losslessText } from '../data/arguments.js';
import type { Bytes, KeyValuePair } from '../data/key-value-pair.js';
import type { KeyCallOptions } from '../data/requests.js';
import type { Contender, ContendersOptions, Leader, LockNamesOptions } from './lock-api.js';
import { LockKeys } from './lock-keys.js';

export const OBSERVING = 'observing the election';
const CONTENDERS_RULES: Rules = /* @__PURE__ */ (() => ({ ...KEY_CALL_RULES, election: FLAG }))();

/**
 * Yields the leader of an election, then each successor, and undefined whenever there is none. It reads the leader
 * after a change, so a slow reader misses leaders and gets the newest. Ends without an error when the client closes.
 */
export async function* observeLeader(
  { client, long, outage }: Coordination,
  keys: LockKeys,
  options: KeyCallOptions,
): AsyncGenerator<Leader | undefined, void, undefined> {
  if (long.closing.aborted) throw clientClosed(OBSERVING, 'definite');
  const { keyspace = 0 } = options;
  const { key, end } = keys.writers;
  const selector = { key, end: end as Uint8Array };
  let lastYielded: KeyValuePair | undefined;
  for (let isFirst = true; ; isFirst = false) {
    try {
      const { kvs, revisions } = await long.wait(
        OBSERVING,
        options,
        (signal) =>
          long.retry(keyspace, signal, () =>
            client.range(selector, { keyspace, signal, sortTarget: 'create', limit: 1 }),
          ),
        () => outage(keyspace, key),
      );
      const [first] = kvs;
      if (isFirst || !isSame(lastYielded, first)) {
        lastYielded = first;
        yield first === undefined ? undefined : leaderOf(first);
      }
      const startRevision = (revisions[0]?.revision ?? 0) + 1;
      // Candidates that only line up behind the leader change nothing.
      for await (const { events } of client.watch(selector, { keyspace, signal: options.signal, startRevision })) {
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

/** Reads a queue as of one revision, in order of arrival. */
export async function readContenders(
  client: KeyAccess,
  name: BytesLike,
  options: ContendersOptions,
): Promise<Contender[]> {
  checkOptionNames(options, Object.keys(CONTENDERS_RULES));
  checkOptions(options, CONTENDERS_RULES);
  const { election, ...call } = options;
  const keys = new LockKeys(election === true ? 'elect' : 'lock', name);
  const pairs: KeyValuePair[] = [];
  for await (const pair of client.scan({ prefix: keys.prefix }, call)) pairs.push(pair);
  pairs.sort((a, b) => a.createRevision - b.createRevision);
  let onlyReaders = true;
  return pairs.map((pair, at) => {
    const shared = keys.isShared(pair.key);
    onlyReaders &&= shared;
    return Object.assign(leaderOf(pair), { lease: pair.lease, shared, holds: at === 0 || onlyReaders });
  });
}

/** Yields the name of each lock or election that has a holder, once. */
export async function* readLockNames(
  client: KeyAccess,
  options: LockNamesOptions,
): AsyncGenerator<Uint8Array, void, undefined> {
  checkOptionNames(options, [...Object.keys(CONTENDERS_RULES), 'prefix']);
  checkOptions(options, CONTENDERS_RULES);
  const { election, prefix, ...call } = { prefix: '', ...options };
  const kind = election === true ? 'elect' : 'lock';
  const selector = { prefix: lockNamesPrefix(kind, bytesOf(prefix, 'prefix')) };
  let last: Uint8Array | undefined;
  for await (const { key } of client.scan(selector, { ...call, keysOnly: true })) {
    const name = lockNameOf(kind, key);
    if (name !== undefined && (last === undefined || !equals(name, last))) yield (last = name);
  }
}

/** `bytes` is not enumerable, so that a leader prints and compares as its text and token. */
function leaderOf({ value, createRevision }: KeyValuePair): Leader {
  const leader = { value: losslessText(value), token: createRevision, bytes: value as Bytes };
  return Object.defineProperty(leader, 'bytes', { enumerable: false });
}
