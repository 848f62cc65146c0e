import type { BytesLike, TxnOpSpec, TxnResult, WriteResult } from '@flotilla/client';
import * as v from 'valibot';
import { jsonReply, type Reply, reply } from '../exchange.js';
import { errorReply, Refusal, unprocessable } from '../refusals.js';
import { BYTES, type Call, type Route, route } from '../route.js';
import { keyOf } from '../url-text.js';
import { comparesOf, CONDITION_HEADERS, conditionFailed, etagOf, matches } from './conditions.js';
import {
  CONSISTENCY,
  flag,
  given,
  integer,
  KEEP_TTL,
  KEY,
  KEYSPACE,
  NUMBER,
  numberJson,
  operandOf,
  optional,
  TTL_MS,
  UNDER_LOCK,
  WITH_TTL,
} from './fields.js';

const WRITE = { key: KEY, keyspace: KEYSPACE, lock: UNDER_LOCK };
const WRITTEN = v.object({ group: integer(1), revision: integer(0) });

const get = route({
  id: 'get',
  method: 'GET',
  path: '/v1/kv',
  rest: 'key',
  summary: 'Reads the value of a key. Its ETag is the revision of the last write.',
  input: v.strictObject({
    key: KEY,
    keyspace: KEYSPACE,
    consistency: CONSISTENCY,
    revision: optional(integer(1), "Reads as of this revision of the key's group."),
    withTtl: WITH_TTL,
  }),
  headers: CONDITION_HEADERS,
  answer: BYTES,
  async run({ request, db, input: { key, consistency, revision, withTtl } }) {
    const pair = await db.get(keyOf(key), given({ consistency, revision, withTtl }));
    if (pair === undefined) return notFound();
    const [match, noneMatch] = [request.header('if-match'), request.header('if-none-match')];
    if (match !== undefined && !matches(match, pair.modRevision)) throw conditionFailed();
    const isKnown = noneMatch !== undefined && matches(noneMatch, pair.modRevision);
    const answer = reply(isKnown ? 304 : 200, 'application/octet-stream', isKnown ? undefined : pair.value);
    answer.headers['etag'] = etagOf(pair.modRevision);
    if (pair.ttlMs !== undefined) answer.headers['flotilla-ttl-ms'] = String(pair.ttlMs);
    return answer;
  },
});

const put = route({
  id: 'put',
  method: 'PUT',
  path: '/v1/kv',
  rest: 'key',
  summary: 'Stores the body as the value of a key.',
  input: v.strictObject({ ...WRITE, ttlMs: TTL_MS, keepTtl: KEEP_TTL }),
  headers: CONDITION_HEADERS,
  body: BYTES,
  answer: WRITTEN,
  writes: 'once',
  async run(call) {
    const { db, body: value, input } = call;
    const key = keyOf(input.key);
    const options = given({ ttlMs: input.ttlMs, keepTtl: input.keepTtl });
    const conditional = await underConditions(call, key, { kind: 'put', key, value, options });
    return written(conditional ?? (await db.put(key, value, options)));
  },
});

const remove = route({
  id: 'delete',
  method: 'DELETE',
  path: '/v1/kv',
  rest: 'key',
  summary: 'Deletes a key, if it exists.',
  input: v.strictObject(WRITE),
  headers: CONDITION_HEADERS,
  answer: v.object({ deleted: integer(0, 1) }),
  writes: 'once',
  async run(call) {
    const key = keyOf(call.input.key);
    const conditional = await underConditions(call, key, { kind: 'delete', selector: key });
    const result = conditional === undefined ? await call.db.delete(key) : conditional.results[0];
    return jsonReply({ deleted: result !== undefined && 'deleted' in result ? result.deleted : 0 });
  },
});

const expire = route({
  id: 'expire',
  method: 'POST',
  path: '/v1/expire',
  rest: 'key',
  summary: 'Sets the expiry of a key, and keeps its value.',
  input: v.strictObject({ ...WRITE, ttlMs: TTL_MS, never: flag('Removes the expiry. Give this or ttlMs.') }),
  answer: v.object({ ttlMs: v.nullable(integer(1)) }),
  writes: 'once',
  async run({ db, input: { key, ttlMs, never = false } }) {
    if (never === (ttlMs !== undefined)) throw unprocessable('give either ttlMs or never=true');
    return (await db.expire(keyOf(key), ttlMs ?? Infinity)) ? jsonReply({ ttlMs: ttlMs ?? null }) : notFound();
  },
});

function number(action: 'add' | 'min' | 'max', summary: string): Route {
  return route({
    id: action,
    method: 'POST',
    path: `/v1/${action}`,
    rest: 'key',
    summary,
    input: v.strictObject({ ...WRITE, ttlMs: TTL_MS, keepTtl: flag('Keeps an expiry (default true).') }),
    body: NUMBER,
    answer: v.object({ value: NUMBER }),
    writes: 'once',
    async run({ db, body, input: { key, ttlMs, keepTtl } }) {
      const value = await db[action](keyOf(key), operandOf(body), given({ ttlMs, keepTtl }));
      return jsonReply({ value: numberJson(value) });
    },
  });
}

export const KEY_ROUTES: readonly Route[] = [
  get,
  put,
  remove,
  expire,
  number('add', 'Adds the body to the number in a key. A missing key counts as 0.'),
  number('min', 'Lowers the number in a key to the body, if it is higher or missing.'),
  number('max', 'Raises the number in a key to the body, if it is lower or missing.'),
];

/** Runs a write if the conditions in the headers hold. Undefined if there are none. */
async function underConditions(call: Call, key: BytesLike, op: TxnOpSpec): Promise<TxnResult | undefined> {
  const compares = await comparesOf(call, key);
  if (compares.length === 0) return undefined;
  const result = await call.db.txn({ compares, success: [op] });
  if (!result.succeeded) throw conditionFailed();
  return result;
}

function written({ group, revision }: WriteResult): Reply {
  const answer = jsonReply({ group, revision });
  answer.headers['etag'] = etagOf(revision);
  return answer;
}

/** One error for all misses, since a new one would cost a stack trace. */
const NOT_FOUND = new Refusal(404, 'NotFound', 'the key does not exist');

function notFound(): Reply {
  return errorReply(NOT_FOUND);
}
