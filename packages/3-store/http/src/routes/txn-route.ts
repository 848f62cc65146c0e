import { fromBase64 } from '@flotilla/bytes/internal';
import type { BytesLike, CompareSpec, KeySelector, TxnOpResult, TxnOpSpec } from '@flotilla/client';
import { TXN_OPERATIONS_MAX } from '@flotilla/protocol';
import * as v from 'valibot';
import { jsonReply } from '../exchange.js';
import { unprocessable } from '../refusals.js';
import { type Route, route } from '../route.js';
import {
  type Field,
  flag,
  given,
  integer,
  jsonObject,
  KEEP_TTL,
  KEYSPACE,
  NUMBER,
  numberJson,
  operandOf,
  type Optional,
  optional,
  PAIR,
  selectorOf,
  TTL_MS,
  UNDER_LOCK,
  WITH_TTL,
} from './fields.js';
import { valueOperandOf } from './operands.js';

const BASE64 = v.optional(v.pipe(v.string(), v.regex(/^[A-Za-z0-9+/]*={0,2}$/, 'must be base64')));

/** Each of these fields is given as text, or as base64 under its name with `Base64`. */
function bytesFields<Name extends string>(...names: Name[]): Record<Name | `${Name}Base64`, Optional<string>> {
  const entries = names.flatMap((name) => [
    [name, v.optional(v.string())],
    [`${name}Base64`, BASE64],
  ]);
  return Object.fromEntries(entries) as never;
}

const KEYS = bytesFields('key', 'end', 'prefix', 'from');
const PREV_KV = flag('Also returns what was there before.');

const COMPARE = v.strictObject({
  ...bytesFields('key', 'end'),
  target: v.picklist(['value', 'version', 'create', 'mod']),
  relation: v.picklist(['=', '!=', '>', '<', '>=', '<=']),
  operand: optional(
    v.union([v.string(), v.number()]),
    'For value, a number compares by size and text by bytes. With <, <=, > and >=, text such as "30" is a number.',
  ),
  operandBase64: BASE64,
});

const OPERATION = v.variant('op', [
  v.strictObject({
    op: v.literal('put'),
    ...bytesFields('key', 'value'),
    ttlMs: TTL_MS,
    keepTtl: KEEP_TTL,
    prevKv: PREV_KV,
  }),
  v.strictObject({
    op: v.literal('get'),
    ...KEYS,
    limit: v.optional(integer(1)),
    keysOnly: flag('Leaves the values empty.'),
    withTtl: WITH_TTL,
  }),
  v.strictObject({ op: v.literal('delete'), ...KEYS, prevKv: PREV_KV }),
  v.strictObject({
    op: v.picklist(['add', 'min', 'max']),
    ...bytesFields('key'),
    value: NUMBER,
    ttlMs: TTL_MS,
    keepTtl: KEEP_TTL,
  }),
]);

const RESULT = v.object({
  prevKv: v.optional(PAIR),
  kvs: v.optional(v.array(PAIR)),
  count: v.optional(integer(0)),
  more: v.optional(v.boolean()),
  deleted: v.optional(integer(0)),
  prevKvs: v.optional(v.array(PAIR)),
  value: v.optional(NUMBER),
});

function list<T>(item: Field<T>, description: string): Optional<T[]> {
  return optional(v.pipe(v.array(item), v.maxLength(TXN_OPERATIONS_MAX)), description);
}

export const TXN_ROUTE: Route = route({
  id: 'txn',
  method: 'POST',
  path: '/v1/txn',
  summary: 'Runs a transaction. Its keys must be in one named keyspace, or share a hash tag such as {user:7}.',
  input: v.strictObject({ keyspace: KEYSPACE, lock: UNDER_LOCK }),
  body: jsonObject({
    if: list(COMPARE, 'Conditions. A missing key has the version 0.'),
    do: list(OPERATION, 'Runs if all conditions hold.'),
    else: list(OPERATION, 'Runs otherwise.'),
  }),
  answer: v.object({ succeeded: v.boolean(), group: integer(1), revision: integer(0), results: v.array(RESULT) }),
  writes: 'once',
  keys(_input, body) {
    const first = body.do?.[0] ?? body.else?.[0] ?? body.if?.[0];
    return first === undefined ? { prefix: '' } : (bytesIn(first, 'key') ?? selectorIn(first));
  },
  async run({ db, body }) {
    const spec = {
      compares: (body.if ?? []).map(compareOf),
      success: (body.do ?? []).map(operationOf),
      failure: (body.else ?? []).map(operationOf),
    };
    const { succeeded, group, revision, results } = await db.txn(spec);
    return jsonReply({ succeeded, group, revision, results: results.map(resultJson) });
  },
});

function compareOf(fields: v.InferOutput<typeof COMPARE>): CompareSpec {
  const { target, relation } = fields;
  const sent = required(fields, 'operand');
  const operand = target === 'value' && typeof sent === 'string' ? valueOperandOf(relation, sent) : sent;
  return { key: required(fields, 'key'), ...given({ end: bytesIn(fields, 'end') }), target, relation, operand };
}

function operationOf(fields: v.InferOutput<typeof OPERATION>): TxnOpSpec {
  switch (fields.op) {
    case 'put': {
      const options = given({ ttlMs: fields.ttlMs, keepTtl: fields.keepTtl, prevKv: fields.prevKv });
      return { kind: 'put', key: required(fields, 'key'), value: required(fields, 'value'), options };
    }
    case 'get': {
      const options = given({ limit: fields.limit, keysOnly: fields.keysOnly, withTtl: fields.withTtl });
      return { kind: 'range', selector: selectorIn(fields), options };
    }
    case 'delete':
      return { kind: 'delete', selector: selectorIn(fields), options: given({ prevKv: fields.prevKv }) };
    default: {
      const options = given({ ttlMs: fields.ttlMs, keepTtl: fields.keepTtl });
      return { kind: fields.op, key: required(fields, 'key'), value: operandOf(fields.value), options };
    }
  }
}

function resultJson(result: TxnOpResult): object {
  const { kind: _, ...fields } = result;
  return result.kind === 'number' ? { value: numberJson(result.value) } : fields;
}

function selectorIn(fields: object): KeySelector {
  const [key, end, prefix, from] = ['key', 'end', 'prefix', 'from'].map((name) => bytesIn(fields, name));
  return selectorOf({ key, end, prefix, from });
}

function required(fields: object, name: string): BytesLike {
  const bytes = bytesIn(fields, name);
  if (bytes === undefined) throw unprocessable(`give ${name} or ${name}Base64`);
  return bytes;
}

function bytesIn(fields: object, name: string): BytesLike | undefined {
  const { [name]: text, [`${name}Base64`]: base64 } = fields as Record<string, string | undefined>;
  if (base64 === undefined) return text;
  if (text !== undefined) throw unprocessable(`give ${name} or ${name}Base64, not both`);
  try {
    return fromBase64(base64);
  } catch {
    throw unprocessable(`${name}Base64 has an invalid length or last character`);
  }
}
