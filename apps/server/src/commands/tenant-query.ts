import type { Listing } from '@flotilla/client';
import { jsonFormOf } from '@flotilla/machine-format/internal';
import { printable } from '@flotilla/node/internal';
import type { Command } from 'commander';
import { json, line, stdoutDrained } from '../output/print.js';
import { argumentsIn, instanceName, refuseQuery } from './listed-queries.js';
import { valueText } from './machine-text.js';
import { ResultSum } from './result-sum.js';
import { subcommand, type TenantOptions, withTenants } from './tenant-options.js';

interface QueryOptions extends TenantOptions {
  readonly args?: string;
  readonly prefix?: string;
  readonly sum?: boolean;
}

type Results = Listing<{ readonly key: unknown; readonly result: unknown }>;

/** `flotilla tenant query`. It is a listing with a query, and so needs the same grants. */
export function tenantQueryCommand(): Command {
  return subcommand('query', 'run a query on each tenant, and print its key and the result')
    .argument('<name>', "the name of one of the database's queries")
    .option('--args <json>', "the query's arguments, as a JSON array")
    .option('--prefix <text>', 'only the keys that begin like this')
    .option('--sum', 'only print the sum of the results, which are numbers or objects of numbers')
    .action((query: string, options: QueryOptions) => {
      const listed: object = { query, args: argumentsIn(options.args), prefix: options.prefix ?? '' };
      return withTenants(options, (client, database) => {
        const results = client.machine(database).list(listed) as Listing<unknown> as Results;
        const print = options.sum === true ? printSum : printEach;
        return print(results, options).catch((error: unknown) => refuseQuery('tenant', error));
      });
    });
}

async function printEach(results: Results, options: QueryOptions): Promise<void> {
  for await (const { key: listed, result } of results) {
    const key = typeof listed === 'string' ? listed : null;
    if (options.json === true) json(jsonFormOf({ key, result }));
    else line(`${printable(key ?? '')}\t${printable(valueText(result))}`);
    await stdoutDrained();
  }
}

async function printSum(results: Results, options: QueryOptions): Promise<void> {
  const sum = new ResultSum();
  let tenants = 0;
  for await (const { key, result } of results) {
    sum.add(result, instanceName('tenant', key));
    tenants++;
  }
  const { total } = sum;
  if (options.json === true) json(jsonFormOf({ sum: total, tenants }));
  else line(typeof total === 'object' ? printable(valueText(total)) : String(total));
}
