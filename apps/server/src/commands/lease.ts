import type { FlotillaClient, LeaseInfo } from '@flotilla/client';
import { isFlotillaError } from '@flotilla/errors';
import { Command } from 'commander';
import { addConnectionOptions, type ConnectionOptions, withClient } from '../cli/connection.js';
import { wholeNumber } from '../cli/whole-number.js';
import { NotFound } from '../errors/not-found.js';
import { keyspaceOption, ttlOption } from '../held-command/hold-options.js';
import { textOf } from '../output/bytes-text.js';
import { json, line } from '../output/print.js';

interface LeaseOptions extends ConnectionOptions {
  readonly keyspace: number;
}

interface GrantOptions extends LeaseOptions {
  readonly ttlMs: number;
  readonly key?: string;
}

/** `flotilla lease`: the basis of locks, elections and registrations. */
export function leaseCommand(): Command {
  const command = new Command('lease').description('leases: keys that are deleted unless somebody keeps them alive');
  for (const child of [grantCommand(), listCommand(), showCommand(), keepAliveCommand(), revokeCommand()]) {
    command.addCommand(child);
  }
  return command;
}

function addLeaseOptions(command: Command): Command {
  return addConnectionOptions(command).addOption(keyspaceOption());
}

function withId(name: string): Command {
  return addLeaseOptions(
    new Command(name).argument('<id>', 'as lease list shows it', wholeNumber(1, Number.MAX_SAFE_INTEGER)),
  );
}

function grantCommand(): Command {
  return addLeaseOptions(new Command('grant'))
    .description('grant a lease, which ends after its time to live unless it is kept alive')
    .addOption(ttlOption())
    .option('--key <key>', 'a key that will be attached, in keyspace 0: the lease takes keys with the same {hash tag}')
    .action(async ({ keyspace, ttlMs, key, ...options }: GrantOptions) => {
      const wanted = { keyspace, ttlMs, ...(key === undefined ? {} : { key }) };
      const lease = await withClient(options, (client) => client.leases.grant(wanted));
      if (options.json === true) json(lease);
      else line(`lease ${lease.id} lives for ${lease.ttlMs} ms`);
    });
}

function listCommand(): Command {
  return addLeaseOptions(new Command('list'))
    .description('list leases')
    .action(async (options: LeaseOptions) => {
      const leases = await withClient(options, (client) => client.leases.list({ keyspace: options.keyspace }));
      if (options.json === true) json({ leases });
      else for (const lease of leases) line(textOfLease(lease));
    });
}

function showCommand(): Command {
  return withId('show')
    .description('show a lease and its keys')
    .action(async (id: number, options: LeaseOptions) => {
      const lease = await existing(id, options, (client) => client.leases.get(id, { keyspace: options.keyspace }));
      const keys = (lease.keys ?? []).map(textOf);
      if (options.json === true) json({ ...lease, keys });
      else for (const text of [textOfLease(lease), ...keys]) line(text);
    });
}

function keepAliveCommand(): Command {
  return withId('keep-alive')
    .description('start the time to live of a lease again, once')
    .action(async (id: number, options: LeaseOptions) => {
      const { keyspace } = options;
      const ttlMs = await existing(id, options, async (client) => {
        return (await client.leases.keepAlive(id, { keyspace })) || undefined;
      });
      if (options.json === true) json({ id, ttlMs });
      else line(`lease ${id} lives for ${ttlMs} ms more`);
    });
}

function revokeCommand(): Command {
  return withId('revoke')
    .description('end a lease and delete its keys: takes a lock from its holder')
    .action(async (id: number, options: LeaseOptions) => {
      await existing(id, options, async (client) => {
        await client.leases.revoke(id, { keyspace: options.keyspace });
        return true;
      });
      if (options.json === true) json({ id });
      else line(`lease ${id} has ended`);
    });
}

/** Runs a request about a lease. @throws {NotFound} if the lease has ended */
async function existing<T>(
  id: number,
  options: LeaseOptions,
  ask: (client: FlotillaClient) => Promise<T | undefined>,
): Promise<T> {
  const answer = await withClient(options, ask).catch((error: unknown) => {
    if (isFlotillaError(error, 'LeaseExpired')) return undefined;
    throw error;
  });
  if (answer === undefined) throw new NotFound(`lease ${id} has ended or never existed`);
  return answer;
}

function textOfLease({ id, ttlMs, remainingMs, keyCount }: LeaseInfo): string {
  return `${id}\t${remainingMs} of ${ttlMs} ms left\t${keyCount} ${keyCount === 1 ? 'key' : 'keys'}`;
}
