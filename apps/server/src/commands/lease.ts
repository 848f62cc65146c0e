import type { Keyspace, LeaseInfo } from '@flotilla/client';
import { isFlotillaError } from '@flotilla/errors';
import type { Command } from 'commander';
import { commandGroup, keyspaceCommand, type KeyspaceOptions } from '../cli/command-options.js';
import { withKeyspace } from '../cli/connection.js';
import { wholeNumber } from '../cli/flag-values.js';
import { NotFound } from '../errors/exit-code.js';
import { ttlOption } from '../held-command/hold-options.js';
import { textOf } from '../output/bytes-text.js';
import { printResult } from '../output/print.js';

interface GrantOptions extends KeyspaceOptions {
  readonly ttlMs: number;
  readonly key?: string;
}

/** `flotilla lease`: the basis of locks, elections and registrations. */
export function leaseCommand(): Command {
  return commandGroup('lease', 'leases: keys that are deleted unless somebody keeps them alive', [
    grantCommand(),
    listCommand(),
    showCommand(),
    keepAliveCommand(),
    revokeCommand(),
  ]);
}

function commandWithId(name: string, description: string): Command {
  return keyspaceCommand(name, description).argument('<id>', 'as lease list shows it', wholeNumber(1));
}

function grantCommand(): Command {
  return keyspaceCommand('grant', 'grant a lease, which ends after its time to live unless it is kept alive')
    .addOption(ttlOption())
    .option('--key <key>', 'a key that will be attached, in keyspace 0: the lease takes keys with the same {hash tag}')
    .action(async ({ ttlMs, key, ...options }: GrantOptions) => {
      const wanted = { ttlMs, ...(key === undefined ? {} : { key }) };
      const lease = await withKeyspace(options, (client) => client.leases.grant(wanted));
      printResult(options, lease, [`lease ${lease.id} lives for ${lease.ttlMs} ms`]);
    });
}

function listCommand(): Command {
  return keyspaceCommand('list', 'list leases').action(async (options: KeyspaceOptions) => {
    const leases = await withKeyspace(options, (client) => client.leases.list());
    printResult(options, { leases }, leases.map(textOfLease));
  });
}

function showCommand(): Command {
  return commandWithId('show', 'show a lease and its keys').action(async (id: number, options: KeyspaceOptions) => {
    const lease = await existing(id, options, (client) => client.leases.get(id));
    const keys = (lease.keys ?? []).map(textOf);
    printResult(options, { ...lease, keys }, [textOfLease(lease), ...keys]);
  });
}

function keepAliveCommand(): Command {
  return commandWithId('keep-alive', 'start the time to live of a lease again, once').action(
    async (id: number, options: KeyspaceOptions) => {
      const ttlMs = await existing(id, options, async (client) => {
        return (await client.leases.keepAlive(id)) || undefined;
      });
      printResult(options, { id, ttlMs }, [`lease ${id} lives for ${ttlMs} ms more`]);
    },
  );
}

function revokeCommand(): Command {
  return commandWithId('revoke', 'end a lease and delete its keys: takes a lock from its holder').action(
    async (id: number, options: KeyspaceOptions) => {
      await existing(id, options, async (client) => {
        await client.leases.revoke(id);
        return true;
      });
      printResult(options, { id }, [`lease ${id} has ended`]);
    },
  );
}

/** Runs a request about a lease. @throws {NotFound} if the lease has ended */
async function existing<T>(
  id: number,
  options: KeyspaceOptions,
  ask: (client: Keyspace) => Promise<T | undefined>,
): Promise<T> {
  const answer = await withKeyspace(options, ask).catch((error: unknown) => {
    if (isFlotillaError(error, 'LeaseExpired')) return undefined;
    throw error;
  });
  if (answer === undefined) throw new NotFound(`lease ${id} has ended or never existed`);
  return answer;
}

function textOfLease({ id, ttlMs, remainingMs, keyCount }: LeaseInfo): string {
  return `${id}\t${remainingMs} of ${ttlMs} ms left\t${keyCount} ${keyCount === 1 ? 'key' : 'keys'}`;
}
