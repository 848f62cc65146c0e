import * as v from 'valibot';
import { jsonReply } from '../exchange.js';
import { type Route, route } from '../route.js';
import {
  CONSISTENCY,
  flag,
  given,
  integer,
  KEYSPACE,
  NOT_EMPTY,
  optional,
  PAIR,
  SELECTOR,
  selectorInUrl,
  UNDER_LOCK,
  WITH_TTL,
} from './fields.js';

const PAGE_MAX = 10_000;

const read = route({
  id: 'range',
  method: 'GET',
  path: '/v1/range',
  summary: 'Reads a page of a range of keys.',
  input: v.strictObject({
    ...SELECTOR,
    keyspace: KEYSPACE,
    limit: optional(integer(1, PAGE_MAX), 'Pairs in the page (default 1,000).'),
    cursor: optional(NOT_EMPTY, 'Continues after the page that gave this cursor.'),
    sortOrder: optional(v.picklist(['ascend', 'descend']), 'Default: ascend.'),
    keysOnly: flag('Leaves the values empty.'),
    countOnly: flag('Only counts the keys.'),
    atomic: flag('Shows all groups at one moment.'),
    withTtl: WITH_TTL,
    consistency: CONSISTENCY,
  }),
  answer: v.object({
    kvs: v.array(PAIR),
    count: integer(0),
    more: v.boolean(),
    cursor: optional(v.string(), 'With more, it gives the next page. Otherwise a watch can start from it.'),
  }),
  async run({ db, input }) {
    const { key, end, prefix, from, keyspace: _, ...options } = input;
    const { kvs, count, more, cursor } = await db.range(selectorInUrl({ key, end, prefix, from }), given(options));
    return jsonReply({ kvs, count, more, cursor });
  },
});

const remove = route({
  id: 'deleteRange',
  method: 'DELETE',
  path: '/v1/range',
  summary: 'Deletes a range of keys. A range over several groups is not deleted at one moment.',
  input: v.strictObject({ ...SELECTOR, keyspace: KEYSPACE, lock: UNDER_LOCK }),
  answer: v.object({ deleted: integer(0) }),
  writes: 'in steps',
  keys: selectorInUrl,
  async run({ db, input }) {
    return jsonReply({ deleted: (await db.delete(selectorInUrl(input))).deleted });
  },
});

export const RANGE_ROUTES: readonly Route[] = [read, remove];
