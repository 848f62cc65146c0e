// Routes that list, search and show the instances of typed machines. They only read.
import { utf8Encode } from '@flotilla/bytes/internal';
import { callerPartsOf, ClientCaller, showInstance } from '@flotilla/client/internal/machine';
import type { MachinesReport } from '@flotilla/kv/internal/endpoint';
import { jsonFormOf } from '@flotilla/machine-format/internal';
import { headKeyOf, INDEX_ROOT, instanceOfHead, RESERVED_PREFIX } from '@flotilla/protocol/internal';
import * as v from 'valibot';
import { jsonReply } from '../exchange.js';
import { Refusal, unprocessable } from '../refusals.js';
import { type Route, route } from '../route.js';
import { admitForAllMachines } from './all-machines.js';
import { described, integer, NO_KEY_FLAG, NOT_EMPTY, optional } from './fields.js';
import { MACHINE } from './machine-routes.js';
import { NEXT_PAGE, pageOfNames } from './name-pages.js';
import { SEARCH, SEARCH_ROUTES, searchPage } from './search-routes.js';

const instances = route({
  id: 'listInstances',
  method: 'GET',
  path: '/v1/instances',
  summary: 'Lists a page of the instances of typed machines, by their keys or by an index.',
  input: v.strictObject(SEARCH),
  answer: v.object({
    instances: v.array(
      v.object({
        machine: v.string(),
        key: v.optional(v.string()),
        state: v.optional(v.unknown()),
        result: v.optional(v.unknown()),
      }),
    ),
    cursor: NEXT_PAGE,
    mayHaveGaps: optional(v.boolean(), 'An instance may have moved past the cursor unseen. To see all, begin again.'),
  }),
  async run({ db, input, request, visitor }) {
    const { prefix = '', limit: _limit, cursor: _cursor, ...search } = input;
    if (Object.keys(search).length > 0) return jsonReply(await searchPage(visitor.client, input, request.signal));
    if (prefix !== '') throw unprocessable('a prefix needs the name of a machine');
    const [first, end] = [utf8Encode(RESERVED_PREFIX.machine), utf8Encode(INDEX_ROOT)];
    const { names, cursor } = await pageOfNames(db, first, input, instanceOfHead, end);
    return jsonReply({ instances: names, cursor });
  },
});

const instance = route({
  id: 'showInstance',
  method: 'GET',
  path: '/v1/instance',
  summary: 'Reads the state, timers, effects and messages of an instance of a typed machine.',
  input: v.strictObject({
    machine: optional(MACHINE, 'Default: the machine of replicate({ machine }).'),
    key: optional(NOT_EMPTY, 'The key of the instance.'),
    noKey: NO_KEY_FLAG,
  }),
  answer: v.object({
    state: described(v.unknown(), 'In the form of the result of a query.'),
    version: integer(0),
    changedAtMs: v.number(),
    timerCount: integer(0),
    timers: described(
      v.array(v.object({ id: v.string(), atMs: v.number(), command: v.string(), args: v.array(v.unknown()) })),
      'Those that are due first, at most 100.',
    ),
    failedTimers: described(v.array(v.unknown()), 'The last 10 timers that failed.'),
    outbox: described(v.array(v.unknown()), 'The effects and messages that have not ended, at most 100.'),
    outboxFailures: described(v.array(v.unknown()), 'The last 10 that have failed for good or were refused.'),
  }),
  async run({ visitor: { client }, input: { machine, key } }) {
    const reader = new ClientCaller(callerPartsOf(client)).readerOf(headKeyOf(key, machine));
    const report = await showInstance(client, reader, {});
    if (report === undefined) throw new Refusal(404, 'NotFound', 'no such instance');
    return jsonReply(jsonFormOf(report) as object);
  },
});

const machines = route({
  id: 'listMachines',
  method: 'GET',
  path: '/v1/machines',
  summary: 'Lists the typed machines that the members run, with their counts.',
  input: v.strictObject({}),
  answer: v.object({
    machines: v.array(
      v.object({
        machine: v.string(),
        indexes: v.array(v.string()),
        instances: described(integer(0), 'As the leaders that answer count them.'),
        waitingWork: described(integer(0), 'Effects and messages that have not ended.'),
      }),
    ),
  }),
  async run({ visitor }) {
    // The counts tell of all instances.
    admitForAllMachines(visitor, 'read');
    const totals = (await visitor.client.admin.statuses()).flatMap((answer) =>
      answer.reachable ? ((answer.report['machines'] as MachinesReport | undefined)?.totals ?? []) : [],
    );
    const sums = Array.from(
      Map.groupBy(totals, ({ machine }) => machine),
      ([machine, each]) => ({
        machine,
        indexes: [...new Set(each.flatMap(({ indexes }) => indexes))],
        instances: each.reduce((sum, { instances: count }) => sum + count, 0),
        waitingWork: each.reduce((sum, { waitingWork }) => sum + waitingWork, 0),
      }),
    );
    return jsonReply({ machines: sums });
  },
});

export const INSTANCE_ROUTES: readonly Route[] = [machines, instances, ...SEARCH_ROUTES, instance];
