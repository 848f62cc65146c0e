import { linkedAbort } from '@flotilla/client/internal';
import { callerPartsOf, ClientCaller, followQuery } from '@flotilla/client/internal/machine';
import { isError, shutdown } from '@flotilla/errors/internal';
import { digestOfCall } from '@flotilla/idempotency/internal';
import { headKeyOf, MACHINE_NAME_PATTERN, traceOf } from '@flotilla/protocol/internal';
import { callOf, isReturned, isThrown, jsonFormOf, settle } from '@flotilla/machine-format/internal';
import * as v from 'valibot';
import { jsonLine, jsonReply, type Reply } from '../exchange.js';
import { jsonIn, type Route, route } from '../route.js';
import { type Field, flag, JSON_ARGUMENTS, NO_KEY_FLAG, type Optional, optional } from './fields.js';
import { DURATION, type Events, streamReply } from './server-events.js';
import { textDelta } from './text-delta.js';

export const MACHINE: Field<string> = v.pipe(
  v.string(),
  v.regex(MACHINE_NAME_PATTERN, 'must be the name of a machine'),
);

/** The fields that name an instance. */
export const INSTANCE: Readonly<Record<'machine' | 'key', Optional<string>>> & { readonly noKey: Optional<boolean> } = {
  machine: optional(MACHINE, 'Its name in replicate({ machines }). Default: the machine of replicate({ machine }).'),
  key: optional(v.pipe(v.string(), v.minLength(1)), 'The key of the instance.'),
  noKey: NO_KEY_FLAG,
};

const CALL = {
  ...INSTANCE,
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
    digestOfCall: ({ machine, key, name, args = [] }) => digestOfCall(headKeyOf(key, machine), callOf(name, args)),
    async run({ request, visitor, body: { machine, key, name, args = [] } }) {
      const trace = traceOf({ traceparent: request.header('traceparent'), tracestate: request.header('tracestate') });
      const caller = new ClientCaller(callerPartsOf(visitor.client));
      return replyOf(await caller.command(headKeyOf(key, machine), { ...callOf(name, args), trace }, {}));
    },
  }),
  route({
    id: 'query',
    method: 'POST',
    path: '/v1/query',
    summary: 'Runs a query on an instance of a typed machine.',
    input: v.object({}),
    body: v.strictObject({ ...CALL, consistency: v.optional(v.picklist(['linearizable', 'stale', 'local'])) }),
    answer: ANSWER,
    async run({ visitor, body: { machine, key, name, args = [], consistency = 'linearizable' } }) {
      const caller = new ClientCaller(callerPartsOf(visitor.client));
      return replyOf(await caller.query(headKeyOf(key, machine), callOf(name, args), { consistency }));
    },
  }),
  route({
    id: 'follow',
    method: 'GET',
    path: '/v1/follow',
    summary:
      'Streams the results of a query as server-sent events: result whenever it differs, and error before an end.',
    input: v.strictObject({
      ...CALL,
      args: JSON_ARGUMENTS,
      durationMs: DURATION,
      deltas: flag('Sends the event delta, with only what has changed, where that is shorter than the result.'),
    }),
    answer: 'events',
    async run({ visitor, input: { machine, key, name, args = '[]', durationMs, deltas = false } }) {
      const parts = callerPartsOf(visitor.client);
      const call = callOf(name, jsonIn(v.array(v.unknown()), args, 'args'));
      return await streamReply(visitor, durationMs, async ({ signal, onConnection }) => {
        const end = linkedAbort(signal);
        const options = { signal: end.signal, onConnection };
        const outcomes = followQuery(parts, new ClientCaller(parts), headKeyOf(key, machine), call, options);
        const { value: first } = await outcomes.next();
        if (first === undefined) throw shutdown('this server is stopping');
        return isReturned(first) ? resultEvents(first, outcomes, end, signal, deltas) : replyOf(first);
      });
    },
  }),
];

/** @param end Ends the outcomes. Unless `failed` has aborted too, that is no error. */
function resultEvents(
  first: Uint8Array,
  outcomes: AsyncIterator<Uint8Array, void>,
  end: AbortController,
  failed: AbortSignal,
  sendsDeltas: boolean,
): Events {
  let last: string | undefined;
  const eventOf = (outcome: Uint8Array): string => {
    if (!isReturned(outcome)) end.abort();
    const whole = jsonLine(answerOf(outcome));
    if (!isReturned(outcome)) return `event: error\ndata: ${whole}\n\n`;
    const delta = last === undefined ? whole : jsonLine(textDelta(last, whole));
    if (sendsDeltas) last = whole;
    return delta.length < whole.length ? `event: delta\ndata: ${delta}\n\n` : `event: result\ndata: ${whole}\n\n`;
  };
  return {
    first: eventOf(first),
    end: () => end.abort(),
    async read() {
      const step = await outcomes.next().catch((error: unknown) => {
        if (failed.aborted || !end.signal.aborted) throw error;
      });
      return step?.value === undefined ? undefined : eventOf(step.value);
    },
  };
}

/** What the function threw is its answer, and is kept for repeats as a result is. */
function replyOf(outcome: Uint8Array): Reply {
  return jsonReply(answerOf(outcome), isThrown(outcome) ? 422 : 200);
}

function answerOf(outcome: Uint8Array): object {
  try {
    return { result: jsonFormOf(settle(outcome)) };
  } catch (error) {
    if (!isThrown(outcome)) throw error;
    const message = isError(error) ? error.message : 'the function threw a value that is not an Error';
    const details = isError(error)
      ? { ...Object.fromEntries(Object.entries(error)), name: error.name }
      : { value: error };
    return { error: { code: 'Thrown', message, outcome: 'definite', details: jsonFormOf(details) } };
  }
}
