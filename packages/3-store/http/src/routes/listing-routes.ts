// Routes that show what exists: locks, instances and keyspaces. They only read.
import { bytesOf, keyspaceNames, textField } from '@flotilla/client/internal';
import { lockNameOf, lockNamesPrefix } from '@flotilla/protocol/internal';
import * as v from 'valibot';
import { jsonReply } from '../exchange.js';
import { type Route, route } from '../route.js';
import { keyOf } from '../url-text.js';
import { described, flag, integer, KEYSPACE, optional } from './fields.js';
import { INSTANCE_ROUTES } from './instance-routes.js';
import { NEXT_PAGE, pageOfNames, PAGING } from './name-pages.js';

const CONTENDERS_SHOWN_MAX = 20;
const KEYSPACES_SHOWN_MAX = 1_000;

const TEXT = v.optional(v.string());

const locks = route({
  id: 'listLocks',
  method: 'GET',
  path: '/v1/locks',
  summary: 'Lists a page of the locks that are held, with their holders and waiters.',
  input: v.strictObject({
    prefix: optional(v.string(), 'Only the names that begin with this.'),
    keyspace: KEYSPACE,
    election: flag('Lists elections instead of locks.'),
    ...PAGING,
  }),
  answer: v.object({
    locks: v.array(
      v.object({
        name: TEXT,
        nameBase64: TEXT,
        contenderCount: integer(1),
        holderCount: described(integer(0), 'How many of all contenders hold the lock. The others wait.'),
        contenders: described(
          v.array(
            v.object({ token: integer(0), value: TEXT, valueBase64: TEXT, shared: v.boolean(), holds: v.boolean() }),
          ),
          `The first ${CONTENDERS_SHOWN_MAX}, in order of arrival.`,
        ),
      }),
    ),
    cursor: NEXT_PAGE,
  }),
  async run({ db, input }) {
    const { prefix = '', election = false } = input;
    const kind = election ? 'elect' : 'lock';
    const stored = lockNamesPrefix(kind, bytesOf(keyOf(prefix), 'prefix'));
    const { names, cursor } = await pageOfNames(db, stored, input, (key) => lockNameOf(kind, key));
    const queues = await Promise.all(
      names.map(async (name) => {
        const all = await db.contenders(name, { election });
        const contenders = all
          .slice(0, CONTENDERS_SHOWN_MAX)
          .map(({ token, bytes, shared, holds }) => ({ token, ...textField('value', bytes), shared, holds }));
        const holderCount = all.filter(({ holds }) => holds).length;
        return { ...textField('name', name), contenderCount: all.length, holderCount, contenders };
      }),
    );
    // A lock may have been released between the two reads.
    return jsonReply({ locks: queues.filter(({ contenderCount }) => contenderCount > 0), cursor });
  },
});

const keyspaces = route({
  id: 'listKeyspaces',
  method: 'GET',
  path: '/v1/keyspaces',
  summary: 'Lists the names of keyspaces. A token gets those that its grants name.',
  input: v.strictObject({}),
  answer: v.object({
    keyspaces: described(v.array(v.string()), `The first ${KEYSPACES_SHOWN_MAX}, in order.`),
    count: integer(0),
  }),
  async run({ visitor: { client, gate, token } }) {
    gate?.chargeRead();
    const names =
      token === undefined
        ? await keyspaceNames(client)
        : [...new Set(token.grants.map((grant) => 'keyspace' in grant && grant.keyspace))]
            .filter((keyspace) => typeof keyspace === 'string')
            .sort();
    return jsonReply({ keyspaces: names.slice(0, KEYSPACES_SHOWN_MAX), count: names.length });
  },
});

export const LISTING_ROUTES: readonly Route[] = [locks, ...INSTANCE_ROUTES, keyspaces];
