import {
  callerPartsOf,
  ClientCaller,
  listWork,
  orderOf,
  WORK_STATES,
  retryOrDropBy,
} from '@flotilla/client/internal/machine';
import { headKeyOf } from '@flotilla/protocol/internal';
import { jsonFormOf, settle, sizeOf } from '@flotilla/machine-format/internal';
import * as v from 'valibot';
import { jsonReply } from '../exchange.js';
import { type Route, route } from '../route.js';
import { admitForAllMachines } from './all-machines.js';
import { described, given, integer, NOT_EMPTY, optional } from './fields.js';
import { INSTANCE, MACHINE } from './machine-routes.js';

const ITEMS = 100;
const ITEMS_MAX = 1_000;
/** An answer ends early once its items take this much. */
const BYTES_MAX = 1_048_576;

const ITEM = v.looseObject({
  machine: v.string(),
  key: v.nullable(v.string()),
  state: v.picklist(WORK_STATES),
  id: v.string(),
  name: described(v.string(), 'The effect, or the command of the timer or the receiver.'),
  createdAtMs: v.number(),
  failures: integer(0),
});

const ORDER = { ...INSTANCE, id: described(NOT_EMPTY, 'As in the list.') };
const FORCE = optional(v.boolean(), 'Lets the work run without the arguments for which the code has no parameter.');

export const WORK_ROUTES: readonly Route[] = [
  route({
    id: 'work',
    method: 'GET',
    path: '/v1/work',
    summary: 'Lists failed timers, and the effects and messages that wait, are parked, or have failed.',
    input: v.strictObject({
      machine: optional(MACHINE, 'Default: all machines.'),
      state: optional(v.picklist(WORK_STATES), 'Default: all but handled.'),
      prefix: optional(v.string(), 'Only the instances whose keys begin with this.'),
      name: optional(v.string(), 'Only the work for the effect or the command with this name.'),
      limit: optional(integer(1, ITEMS_MAX), `Default: ${ITEMS}.`),
    }),
    answer: v.object({ items: v.array(ITEM), more: v.boolean() }),
    async run({ request: { signal }, visitor, input: { machine, state, prefix, name, limit = ITEMS } }) {
      // The listing would be refused machine by machine, each time for the lack of another grant.
      if (machine === undefined) admitForAllMachines(visitor, 'read');
      const items = [];
      let bytes = 0;
      for await (const item of listWork(visitor.client, machine, given({ state, prefix, name, signal }))) {
        if (items.length === limit || bytes >= BYTES_MAX) return jsonReply({ items, more: true });
        items.push(jsonFormOf(item));
        bytes += sizeOf(item);
      }
      return jsonReply({ items, more: false });
    },
  }),
  orderRoute(
    'retry',
    'Runs a failed timer now, or an effect or a message that pauses, is parked, or has failed. No token allows it.',
  ),
  orderRoute(
    'drop',
    'Ends an effect or a message, and runs its failed command. Or cancels a timer. No token allows it.',
  ),
];

function orderRoute(order: 'retry' | 'drop', summary: string): Route {
  return route({
    id: `${order}Work`,
    method: 'POST',
    path: `/v1/work/${order}`,
    summary,
    input: v.object({}),
    body: order === 'retry' ? v.strictObject({ ...ORDER, force: FORCE }) : v.strictObject(ORDER),
    answer: v.object({ found: v.boolean() }),
    writes: 'once',
    keys: (_, { machine, key }) => headKeyOf(key, machine),
    async run({ visitor, body }) {
      const { machine, key, id } = body;
      const parts = callerPartsOf(visitor.client);
      const outcome = await new ClientCaller(parts).order.add(
        headKeyOf(key, machine),
        orderOf(order, id, 'force' in body && body.force === true),
        {},
        retryOrDropBy(parts),
      );
      return jsonReply({ found: settle(outcome) });
    },
  });
}
