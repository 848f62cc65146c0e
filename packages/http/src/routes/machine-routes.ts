import { callerPartsOf, ClientCaller } from '@flotilla/client/internal/machine';
import { headKeyOf, MACHINE_NAME_PATTERN } from '@flotilla/kv/internal/protocol';
import { callOf, isError, isThrown, jsonFormOf, settle } from '@flotilla/machine-format/internal';
import * as v from 'valibot';
import { jsonReply, type Reply } from '../exchange.js';
import { type Route, route } from '../route.js';

const CALL = {
  machine: v.optional(
    v.pipe(
      v.string(),
      v.regex(MACHINE_NAME_PATTERN, 'must be the name of a machine'),
      v.description('Its name in replicate({ machines }). Default: the machine of replicate({ machine }).'),
    ),
  ),
  key: v.optional(v.pipe(v.string(), v.minLength(1), v.description('The key of the instance, if it has one.'))),
  name: v.pipe(v.string(), v.description('The name of the function.')),
  args: v.optional(v.array(v.unknown())),
};

const ANSWER = v.object({
  result: v.pipe(
    v.unknown(),
    v.description('A Map is an array of pairs, and a Set an array. A Date, a bigint and bytes (base64) are strings.'),
  ),
});

export const MACHINE_ROUTES: readonly Route[] = [
  route({
    id: 'command',
    method: 'POST',
    path: '/v1/command',
    summary: 'Runs a command on an instance of a typed machine.',
    input: v.object({}),
    body: v.strictObject(CALL),
    answer: ANSWER,
    writes: 'once',
    keys: (_, { machine, key }) => headKeyOf(key, machine),
    async run({ visitor, body: { machine, key, name, args = [] } }) {
      const caller = new ClientCaller(callerPartsOf(visitor.client));
      return replyOf(await caller.command(headKeyOf(key, machine), callOf(name, args), {}));
    },
  }),
  route({
    id: 'query',
    method: 'POST',
    path: '/v1/query',
    summary: 'Runs a query on an instance of a typed machine.',
    input: v.object({}),
    body: v.strictObject({ ...CALL, consistency: v.optional(v.picklist(['linearizable', 'local'])) }),
    answer: ANSWER,
    async run({ visitor, body: { machine, key, name, args = [], consistency = 'linearizable' } }) {
      const caller = new ClientCaller(callerPartsOf(visitor.client));
      return replyOf(await caller.query(headKeyOf(key, machine), callOf(name, args), { consistency }));
    },
  }),
];

/** What the function threw is its answer, and is kept for repeats as a result is. */
function replyOf(outcome: Uint8Array): Reply {
  try {
    return jsonReply({ result: jsonFormOf(settle(outcome)) });
  } catch (error) {
    if (!isThrown(outcome)) throw error;
    const message = isError(error) ? error.message : 'the function threw a value that is not an Error';
    const details = isError(error)
      ? { ...Object.fromEntries(Object.entries(error)), name: error.name }
      : { value: error };
    return jsonReply({ error: { code: 'Thrown', message, outcome: 'definite', details: jsonFormOf(details) } }, 422);
  }
}
