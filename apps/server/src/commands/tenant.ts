import { resolve } from 'node:path';
import type { FlotillaClient } from '@flotilla/client';
import { groupsOf } from '@flotilla/client/internal';
import { callerPartsOf } from '@flotilla/client/internal/machine';
import { invalidArgument } from '@flotilla/errors/internal';
import { printable } from '@flotilla/node/internal';
import { idAndName, nodeNames, reportsOf, tenantTotals } from '@flotilla/node/internal/health';
import { copyFileToTenant, copyTenantToFile } from '@flotilla/node/internal/server';
import { vshardOfKey } from '@flotilla/routing';
import {
  checkTenantKey,
  factsOfTenant,
  headOfTenant,
  type TenantFacts,
  tenantName,
  tenantPage,
  vacuumTenant,
} from '@flotilla/tenants/internal';
import { type Command, Option } from 'commander';
import { clusterCommand, commandGroup, type ConnectionOptions } from '../cli/command-options.js';
import { interruption, withClient } from '../cli/connection.js';
import { wholeNumber } from '../cli/flag-values.js';
import { NotFound } from '../errors/exit-code.js';
import { byteSize } from '../output/numbers.js';
import { confirmed, json, line, printResult, stdoutDrained } from '../output/print.js';
import { migrateAll } from './migrate-all.js';

const KEY_HELP = 'the key of the tenant, if it has one';
const PAGE_TENANTS = 256;

interface ChangeOptions extends ConnectionOptions {
  readonly yes?: boolean;
}

/** `flotilla tenant`: the databases of a cluster that has one for each tenant. It needs none of their code. */
export function tenantCommand(): Command {
  return commandGroup('tenant', 'list, copy, replace, remove, vacuum and migrate the SQLite databases of tenants', [
    listCommand(),
    showCommand(),
    copyToCommand(),
    copyFromCommand(),
    removeCommand(),
    vacuumCommand(),
    clusterCommand('migrate', 'run the migrations that tenants lack, instead of waiting for their next use').action(
      (options: ConnectionOptions) =>
        withTenants(options, (client) => migrateAll(client.machine(), 'tenants', options)),
    ),
  ]);
}

function listCommand(): Command {
  return clusterCommand('list', 'print the key, the size in bytes, the migrations and the last change of each tenant')
    .option('--prefix <text>', 'only the keys that begin like this')
    .option('--limit <n>', 'at most this many', wholeNumber(1))
    .action((options: ConnectionOptions & { readonly prefix?: string; readonly limit?: number }) =>
      withTenants(options, async (client) => {
        const { prefix = '' } = options;
        for (let [left, cursor] = [options.limit ?? Infinity, undefined as string | undefined]; left > 0;) {
          const page = await tenantPage(client, { prefix, limit: Math.min(left, PAGE_TENANTS), cursor });
          for (const facts of page.tenants) {
            const { key, bytes, migrations, changedAtMs } = facts;
            if (options.json === true) json(facts);
            else line([printable(key ?? ''), bytes, migrations, new Date(changedAtMs).toJSON()].join('\t'));
          }
          await stdoutDrained();
          ({ cursor } = page);
          left = cursor === undefined ? 0 : left - page.tenants.length;
        }
      }),
    );
}

function showCommand(): Command {
  return clusterCommand('show', 'print the size and the migrations of a tenant, and the members that have it')
    .argument('[key]', KEY_HELP)
    .action((given: string | undefined, options: ConnectionOptions) =>
      withTenants(options, async (client) => {
        const key = checkTenantKey(given);
        const facts = await existing(client, key);
        const answers = await client.admin.statuses();
        const group = client.layout.vshards[vshardOfKey(headOfTenant(key))];
        const { leader = null, replicas = [] } = groupsOf(answers).find((each) => each.group === group) ?? {};
        const [nodes, names] = [replicas.map(({ node }) => node), nodeNames(answers)];
        const members = nodes.map((node) => `${idAndName(node, names)}${node === leader ? ' (leader)' : ''}`);
        printResult(options, { ...facts, group, leader, nodes }, [
          `${byteSize(facts.bytes)}, ${facts.migrations} migrations, changed at ${new Date(facts.changedAtMs).toJSON()}`,
          `in group ${group}, on ${members.join(', ')}`,
        ]);
      }),
    );
}

function copyToCommand(): Command {
  return clusterCommand('copy-to', 'write a tenant to a new, ordinary SQLite file, as of one moment')
    .argument('<file>', 'the file to write; it must not exist')
    .argument('[key]', KEY_HELP)
    .addOption(
      new Option('--consistency <how>', 'stale: from any replica, for a group without its majority')
        .choices(['linearizable', 'stale'])
        .default('linearizable'),
    )
    .action(
      (
        file: string,
        given: string | undefined,
        options: ConnectionOptions & { readonly consistency: 'linearizable' | 'stale' },
      ) =>
        withTenants(options, async (client) => {
          const [key, { consistency }] = [checkTenantKey(given), options];
          if (consistency !== 'stale') await existing(client, key);
          const bytes = await copyTenantToFile(callerPartsOf(client), key, resolve(file), {
            consistency,
            signal: interruption(),
          });
          printResult(options, { file, key: given ?? null, bytes }, [
            `${file}: ${tenantName(key)}, ${byteSize(bytes)}`,
          ]);
        }),
    );
}

function copyFromCommand(): Command {
  return clusterCommand('copy-from', 'create a tenant from a SQLite file, or replace it in one step')
    .argument('<file>', 'a database that no program has open')
    .argument('[key]', KEY_HELP)
    .option(
      '--baseline <n>',
      'how many of the first migrations it has, if no tool has noted that in it',
      wholeNumber(0),
      0,
    )
    .option('--yes', 'replace a tenant that exists; without it, ask')
    .action((file: string, given: string | undefined, options: ChangeOptions & { readonly baseline: number }) =>
      withTenants(options, async (client) => {
        const key = checkTenantKey(given);
        const replaced = (await factsOfTenant(client, key)) !== undefined;
        if (replaced && !(await confirmed(`Replace ${tenantName(key)}?`, options))) return;
        const bytes = await copyFileToTenant(
          callerPartsOf(client),
          key,
          { path: resolve(file), baseline: options.baseline },
          {},
        );
        printResult(options, { file, key: given ?? null, bytes, replaced }, [
          `${replaced ? 'replaced' : 'created'} ${tenantName(key)}`,
        ]);
      }),
    );
}

function removeCommand(): Command {
  return clusterCommand('remove', 'delete a tenant from the disks of all members')
    .argument('[key]', KEY_HELP)
    .option('--yes', 'do it; without it, ask')
    .action((given: string | undefined, options: ChangeOptions) =>
      withTenants(options, async (client) => {
        const key = checkTenantKey(given);
        const { bytes } = await existing(client, key);
        if (!(await confirmed(`Remove ${tenantName(key)}, which has ${byteSize(bytes)}?`, options))) return;
        const removed = await client.machine().remove(given);
        printResult(options, { key: given ?? null, removed }, [`removed ${tenantName(key)}`]);
      }),
    );
}

function vacuumCommand(): Command {
  return clusterCommand('vacuum', 'give the free pages of a tenant back to the disks; its calls wait meanwhile')
    .argument('[key]', KEY_HELP)
    .action((given: string | undefined, options: ConnectionOptions) =>
      withTenants(options, async (client) => {
        const key = checkTenantKey(given);
        await existing(client, key);
        const { bytesBefore, bytes } = await vacuumTenant(client, key, { signal: interruption() });
        printResult(options, { key: given ?? null, bytesBefore, bytes }, [
          `${tenantName(key)} had ${byteSize(bytesBefore)}, and has ${byteSize(bytes)}`,
        ]);
      }),
    );
}

async function existing(client: FlotillaClient, key: string): Promise<TenantFacts> {
  const facts = await factsOfTenant(client, key);
  if (facts === undefined) throw new NotFound(`${tenantName(key)} does not exist; see flotilla tenant list`);
  return facts;
}

/** In any other cluster, the same keys name the instances of a machine. */
function withTenants(options: ConnectionOptions, work: (client: FlotillaClient) => Promise<void>): Promise<void> {
  return withClient(options, async (client) => {
    const reports = reportsOf(await client.admin.statuses());
    if (reports.length > 0 && tenantTotals(reports) === undefined)
      throw invalidArgument(
        'endpoints',
        'this cluster has no tenants. Only members of replicateSqlite with numGroups have them',
      );
    await work(client);
  });
}
