import type { FlotillaClient, Listing } from '@flotilla/client';
import { boundsOf, listInstances } from '@flotilla/client/internal/machine';
import { invalidArgument } from '@flotilla/errors/internal';
import { jsonFormOf } from '@flotilla/machine-format/internal';
import { printable } from '@flotilla/node/internal';
import { type Command, Option } from 'commander';
import { clusterCommand, type ConnectionOptions } from '../cli/command-options.js';
import { withClient } from '../cli/connection.js';
import { wholeNumber } from '../cli/flag-values.js';
import { json, line, stdoutDrained } from '../output/print.js';
import { argumentsIn, refuseQuery } from './listed-queries.js';
import { MACHINE_HELP, valueText } from './machine-text.js';

interface ListOptions
  extends ConnectionOptions, Partial<Record<'prefix' | 'equals' | 'from' | 'to' | 'query' | 'args', string>> {
  readonly limit?: number;
  readonly descend?: boolean;
  readonly state?: boolean;
  readonly count?: boolean;
}

/** `flotilla machine list` and `find`. */
export function listingCommands(): Command[] {
  const list = clusterCommand('list', 'print the machine and the key of each instance, one per line')
    .argument('[machine]', `${MACHINE_HELP} (default: all machines)`)
    .option('--prefix <text>', 'only the keys that begin like this')
    .action((machine: string | undefined, options: ListOptions) =>
      withClient(options, (client) =>
        machine === undefined
          ? printAll(client, options)
          : print(machine, client.machine(machine).list(listingOf(options)), options),
      ),
    );
  const find = clusterCommand('find', 'print the instances that an index finds, in the order of its values')
    .argument('<machine>', MACHINE_HELP)
    .argument('<index>', 'the name of one of its indexes')
    .option('--equals <value>', `the value or its first parts, such as ada, 42, '"42"' or '["ada",true]'`)
    .option('--prefix <text>', 'the next part begins like this')
    .option('--from <value>', 'the next part is at least this')
    .option('--to <value>', 'the next part is below this')
    .action((machine: string, index: string, options: ListOptions) =>
      withClient(options, (client) => print(machine, client.machine(machine).find(index, listingOf(options)), options)),
    );
  return [list, find].map((command) =>
    command
      .option('--limit <n>', 'at most this many', wholeNumber(1))
      .addOption(new Option('--count', 'only print how many there are').conflicts(['state', 'query']))
      .option('--descend', 'from the last to the first')
      .addOption(new Option('--state', 'also print the state').conflicts('query'))
      .option('--query <name>', 'also print the result of this query')
      .option('--args <json>', "the query's arguments, as a JSON array"),
  );
}

function listingOf(options: ListOptions): object {
  const { prefix, limit, descend, state, query, args } = options;
  return {
    ...boundsOf(options),
    ...(prefix !== undefined && { prefix }),
    limit,
    sortOrder: descend === true ? 'descend' : 'ascend',
    state,
    query,
    args: argumentsIn(args),
  };
}

async function printAll(client: FlotillaClient, options: ListOptions): Promise<void> {
  const { prefix = '', descend, state, query, args } = options;
  if ((options.count ?? descend ?? state ?? query ?? args) !== undefined) {
    throw invalidArgument('machine', '--count, --descend, --state and --query need the name of a machine');
  }
  let left = options.limit ?? Infinity;
  for await (const { machine, key } of listInstances(client, {})) {
    if (!(key ?? '').startsWith(prefix)) continue;
    await printItem(machine, key, options);
    if (--left === 0) break;
  }
}

async function print(machine: string, items: Listing<unknown>, options: ListOptions): Promise<void> {
  if (options.count === true) {
    const count = await items.count();
    return options.json === true ? json({ count }) : line(String(count));
  }
  try {
    for await (const item of items) await printItem(machine, item, options);
  } catch (error) {
    refuseQuery('instance', error);
  }
}

/** @param item A key, or a key with details */
function printItem(machine: string, item: unknown, options: ListOptions): Promise<void> {
  const { key: listed, ...details } = (typeof item === 'object' ? item : { key: item }) as { readonly key: unknown };
  const key = typeof listed === 'string' ? listed : undefined;
  const shown = Object.values(details).map(valueText);
  const fields = key === undefined && shown.length === 0 ? [] : [key ?? '', ...shown];
  if (options.json === true) json(jsonFormOf({ machine, key: key ?? null, ...details }));
  else line([machine, ...fields.map((field) => printable(field))].join('\t'));
  return stdoutDrained();
}
