// Routes that count a search of instances and follow it, and what they share with the listing of a page.
import { type Keyspace, linkedAbort, type Listing, type Page, type Search } from '@flotilla/client/internal';
import { boundsOf, ClientCaller, instancesFrom } from '@flotilla/client/internal/machine';
import { isError, shown, shutdown } from '@flotilla/errors/internal';
import { isThrownByCommand, jsonFormOf } from '@flotilla/machine-format/internal';
import { DEFAULT_MACHINE } from '@flotilla/protocol/internal';
import * as v from 'valibot';
import { jsonLine, jsonReply } from '../exchange.js';
import { Refusal, unprocessable } from '../refusals.js';
import { jsonIn, type Route, route } from '../route.js';
import { described, flag, given, integer, JSON_ARGUMENTS, NOT_EMPTY, type Optional, optional } from './fields.js';
import { MACHINE } from './machine-routes.js';
import { NAMES_MAX, PAGING } from './name-pages.js';
import { DURATION, streamReply } from './server-events.js';

const AS_JSON = 'It is read as JSON if it is that, and otherwise as text.';

const BOUNDS: Readonly<Record<'machine' | 'index' | 'equals' | 'prefix' | 'from' | 'to', Optional<string>>> = {
  machine: optional(MACHINE, 'Only those of this machine; "default" is that of replicate({ machine }).'),
  index: optional(MACHINE, 'Searches this index of the machine.'),
  equals: optional(v.string(), `The value in the index, or an array of its first parts. ${AS_JSON}`),
  prefix: optional(
    v.string(),
    'Only the keys that begin with this. It needs machine. With index: the start of the next part.',
  ),
  from: optional(v.string(), `The next part is at least this. ${AS_JSON}`),
  to: optional(v.string(), `The next part is below this. ${AS_JSON}`),
};

/** The parameters of one page. */
export const SEARCH: typeof BOUNDS &
  typeof PAGING & {
    readonly sortOrder: Optional<'ascend' | 'descend'>;
    readonly state: ReturnType<typeof flag>;
    readonly query: Optional<string>;
    readonly args: typeof JSON_ARGUMENTS;
  } = {
  ...BOUNDS,
  sortOrder: optional(v.picklist(['ascend', 'descend']), 'Default: ascend.'),
  state: flag('Brings the state of each instance.'),
  query: optional(NOT_EMPTY, 'Brings the result of this query for each instance.'),
  args: JSON_ARGUMENTS,
  ...PAGING,
};

type SearchInput = { readonly [Name in keyof typeof SEARCH]?: v.InferOutput<(typeof SEARCH)[Name]> };

export async function searchPage(db: Keyspace, input: SearchInput, signal: AbortSignal | undefined): Promise<object> {
  return pageJson(
    input,
    await listingOf(db, { ...input, limit: input.limit ?? NAMES_MAX }, signal)
      .page()
      .catch(refuseThrown),
  );
}

function listingOf(db: Keyspace, input: SearchInput, signal: AbortSignal | undefined): Listing<unknown> {
  const { machine = DEFAULT_MACHINE, index, prefix, sortOrder, state, query, cursor, limit } = input;
  const bounds = boundsOf(input);
  if (index === undefined && Object.keys(bounds).length > 0) throw unprocessable('equals, from and to need an index');
  const args = input.args === undefined ? undefined : jsonIn(v.array(v.unknown()), input.args, 'args');
  const options = { ...bounds, ...given({ prefix, sortOrder, state, query, args, cursor, limit, signal }) } as never;
  const all = instancesFrom({ machine, client: () => db, callerOf: (parts) => new ClientCaller(parts) });
  return index === undefined ? all.list(options) : all.find(index as never, options);
}

/** What a query has thrown names its instance. */
function refuseThrown(error: unknown): never {
  if (!isThrownByCommand(error) || !isError(error) || !('instance' in error)) throw error;
  throw new Refusal(422, 'Thrown', `the query fails for the instance ${shown(error.instance)}: ${error.message}`);
}

function pageJson({ machine = DEFAULT_MACHINE }: SearchInput, { items, ...rest }: Page<unknown>): object {
  const entryOf = (item: unknown): object => {
    const { key, ...details } = typeof item === 'object' ? (item as { key: unknown }) : { key: item };
    return { machine, key, ...(jsonFormOf(details) as object) };
  };
  return { instances: items.map(entryOf), ...rest };
}

const OF_MACHINE = optional(MACHINE, 'Default: the machine of replicate({ machine }).');

const count = route({
  id: 'countInstances',
  method: 'GET',
  path: '/v1/instances/count',
  summary: 'Counts the instances of a typed machine, or the entries that a search of an index finds.',
  input: v.strictObject({ ...BOUNDS, machine: OF_MACHINE, limit: optional(integer(1), 'Counts no further.') }),
  answer: v.object({ count: integer(0) }),
  run: async ({ input, request, visitor }) =>
    jsonReply({ count: await listingOf(visitor.client, input, request.signal).count() }),
});

const follow = route({
  id: 'followInstances',
  method: 'GET',
  path: '/v1/instances/follow',
  summary: 'Streams a page of a search as server-sent events: page whenever it differs, and error before an end.',
  input: v.strictObject({
    ...SEARCH,
    machine: OF_MACHINE,
    index: described(MACHINE, 'The index of the machine.'),
    durationMs: DURATION,
  }),
  answer: 'events',
  async run({ visitor, input: { durationMs, ...input } }) {
    const search = listingOf(
      visitor.client,
      { ...input, limit: input.limit ?? NAMES_MAX },
      undefined,
    ) as Search<unknown>;
    const eventOf = (page: Page<unknown>): string => `event: page\ndata: ${jsonLine(pageJson(input, page))}\n\n`;
    return await streamReply(visitor, durationMs, async ({ signal, onConnection }) => {
      const end = linkedAbort(signal);
      const pages: AsyncIterator<Page<unknown>, void> = search
        .follow({ signal: end.signal, onConnection })
        [Symbol.asyncIterator]();
      const first = await pages.next().catch(refuseThrown);
      if (first.done === true) throw shutdown('this server is stopping');
      return {
        first: eventOf(first.value),
        end: () => end.abort(),
        async read() {
          const step = await pages.next().catch((error: unknown) => {
            if (signal.aborted || !end.signal.aborted) refuseThrown(error);
          });
          return step?.value === undefined ? undefined : eventOf(step.value);
        },
      };
    });
  },
});

export const SEARCH_ROUTES: readonly Route[] = [count, follow];
