import type { KeySelector, Keyspace, KeyValuePair, ScanOptions } from '@flotilla/client';
import * as v from 'valibot';
import { jsonReply } from '../exchange.js';
import { type Route, route } from '../route.js';
import { given, integer, KEYSPACE, optional, PAIR, SELECTOR, selectorInUrl, WITH_TTL } from './fields.js';

const PAIRS_MAX = 200;
/** An answer ends with the pair whose value reaches this sum. */
const VALUE_BYTES_MAX = 4_194_304;

/** The first pairs of a range. `range` would also count the others, which takes time for each of them. */
export async function firstPairs(
  db: Pick<Keyspace, 'scan'>,
  selector: KeySelector,
  options: ScanOptions,
  limit: number = PAIRS_MAX,
): Promise<{ readonly kvs: readonly KeyValuePair[]; readonly more: boolean }> {
  const kvs: KeyValuePair[] = [];
  let bytes = 0;
  for await (const pair of db.scan(selector, { ...options, bufferedPairsMax: 2 * PAIRS_MAX })) {
    if (kvs.length === limit || bytes >= VALUE_BYTES_MAX) return { kvs, more: true };
    kvs.push(pair);
    bytes += pair.value.length;
  }
  return { kvs, more: false };
}

export const SCAN_ROUTE: Route = route({
  id: 'scan',
  method: 'GET',
  path: '/v1/scan',
  summary: 'Reads the first pairs of a range, without a count or a cursor.',
  input: v.strictObject({
    ...SELECTOR,
    keyspace: KEYSPACE,
    limit: optional(integer(1, PAIRS_MAX), `Pairs in the answer (default ${PAIRS_MAX}).`),
    withTtl: WITH_TTL,
  }),
  answer: v.object({ kvs: v.array(PAIR), more: v.boolean() }),
  async run({ db, input }) {
    return jsonReply(await firstPairs(db, selectorInUrl(input), given({ withTtl: input.withTtl }), input.limit));
  },
});
