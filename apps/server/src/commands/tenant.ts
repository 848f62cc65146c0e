import { resolve } from 'node:path';
import { groupsOf } from '@flotilla/client/internal';
import { callerPartsOf } from '@flotilla/client/internal/machine';
import { printable } from '@flotilla/node/internal';
import { idAndName, nodeNames, reportsOf } from '@flotilla/node/internal/health';
import { copyTenantToFile } from '@flotilla/node/internal/server';
import {
  TENANT_SORTS,
  TOP_TENANTS_INTERVAL_MS_MAX,
  TOP_TENANTS_MAX,
  type TopTenantsQuestion,
} from '@flotilla/protocol/internal';
import {
  checkTenantKey,
  historyOfTenant,
  type TenantFacts,
  tenantName,
  tenantPage,
  vacuumTenant,
} from '@flotilla/tenants/internal';
import { type Command, Option } from 'commander';
import { NO_KEY } from '@flotilla/client';
import { clusterCommand, commandGroup, type ConnectionOptions } from '../cli/command-options.js';
import { interruption, withClient } from '../cli/connection.js';
import { listOf, wholeNumber } from '../cli/flag-values.js';
import { byteSize } from '../output/numbers.js';
import { confirmed, json, line, printResult, stdoutDrained, warn } from '../output/print.js';
import { type Cell, NO_LEADER, printTable } from '../output/table.js';
import { isolationAdvice } from '../top/hot-tenants.js';
import { type TenantFigure, tenantFigures } from '../top/tenant-figures.js';
import { migrateAll } from './migrate-all.js';
import { copyFromCommand } from './tenant-copy-from.js';
import { havingRun, migrationId } from './tenant-histories.js';
import { isolateCommand } from './tenant-isolate.js';
import {
  checkDatabase,
  existingTenant,
  groupOfTenant,
  isInVshards,
  vshardsOfGroups,
  KEY_HELP,
  subcommand,
  type TenantOptions,
  withTenants,
} from './tenant-options.js';
import { tenantQueryCommand } from './tenant-query.js';
import { tenantRestoreCommand } from './tenant-restore.js';

const PAGE_TENANTS = 256;

interface ListOptions extends TenantOptions {
  readonly prefix?: string;
  readonly group?: readonly number[];
  readonly ran?: string;
  readonly limit?: number;
}

interface ChangeOptions extends TenantOptions {
  readonly yes?: boolean;
}

/** `flotilla tenant`: the tenants of a cluster's databases. It needs none of their code. */
export function tenantCommand(): Command {
  return commandGroup(
    'tenant',
    'list, query, measure, isolate, copy, replace, restore, remove, vacuum and migrate the SQLite databases of tenants',
    [
      listCommand(),
      tenantQueryCommand(),
      topCommand(),
      isolateCommand(),
      showCommand(),
      copyToCommand(),
      copyFromCommand(),
      tenantRestoreCommand(),
      removeCommand(),
      vacuumCommand(),
      subcommand('migrate', 'run the migrations that tenants lack, instead of waiting for their next use').action(
        (options: TenantOptions) =>
          withTenants(options, (client, database) => migrateAll(client.machine(database), 'tenants', options)),
      ),
    ],
  );
}

function listCommand(): Command {
  return subcommand('list', 'print the key, the size in bytes, the migrations and the last change of each tenant')
    .option('--prefix <text>', 'only the keys that begin like this')
    .option('--group <id...>', 'only the tenants of these groups, such as those of a canary', listOf(wholeNumber(1)))
    .option(
      '--ran <id>',
      'only the tenants that have run the migration with this id; it opens each tenant',
      migrationId,
    )
    .option('--limit <n>', 'at most this many', wholeNumber(1))
    .action((options: ListOptions) =>
      withTenants(options, async (client, database) => {
        const { prefix = '', group: groups, ran } = options;
        const isInGroups = groups && isInVshards(vshardsOfGroups(client, groups));
        const isWanted = ({ key }: TenantFacts): boolean =>
          isInGroups?.(checkTenantKey(key ?? undefined, database)) ?? true;
        for (let [left, cursor] = [options.limit ?? Infinity, undefined as string | undefined]; left > 0;) {
          const limit = (groups ?? ran) === undefined ? Math.min(left, PAGE_TENANTS) : PAGE_TENANTS;
          const page = await tenantPage(client, database, { prefix, limit, cursor });
          const inGroups = page.tenants.filter(isWanted);
          const wanted = (ran === undefined ? inGroups : await havingRun(client, database, inGroups, ran)).slice(
            0,
            left,
          );
          for (const facts of wanted) {
            const { key, bytes, migrations, changedAtMs } = facts;
            if (options.json === true) json(facts);
            else line([printable(key ?? ''), bytes, migrations, new Date(changedAtMs).toJSON()].join('\t'));
          }
          await stdoutDrained();
          ({ cursor } = page);
          left = cursor === undefined ? 0 : left - wanted.length;
        }
      }),
    );
}

function topCommand(): Command {
  return clusterCommand('top', 'show the busiest or the largest tenants')
    .addOption(
      new Option('--sort <by>', 'what comes first: the most calls, the longest time in calls, or the largest file')
        .choices(TENANT_SORTS)
        .default('calls'),
    )
    .option('--limit <count>', 'how many to show', wholeNumber(1, TOP_TENANTS_MAX), 20)
    .option('--database <name>', 'only the tenants of this database')
    .option(
      '--interval-ms <ms>',
      'time over which calls are counted',
      wholeNumber(100, TOP_TENANTS_INTERVAL_MS_MAX),
      1_000,
    )
    .action((options: ConnectionOptions & TopTenantsQuestion) =>
      withClient(options, async ({ admin }) => {
        const { sort, limit, intervalMs, database, timeoutMs } = options;
        const statuses = await admin.statuses();
        checkDatabase(reportsOf(statuses), database);
        const figures = await tenantFigures(admin, statuses, { sort, limit, intervalMs, database }, timeoutMs);
        if (options.json === true) return json(figures);
        const { tenants, hotTenants, missing, missingGroups } = figures;
        printTable(['DATABASE', 'TENANT', 'FILE', 'CALLS/S', 'RUN MS/S', 'GROUP', 'LEADER'], tenants.map(topRow));
        for (const text of isolationAdvice(hotTenants, options)) line(text);
        for (const { server, reason } of missing) warn(`the figures lack the calls that ran on ${server}: ${reason}`);
        if (missingGroups.length > 0) warn(`the list lacks the tenants of these groups: ${missingGroups.join(', ')}`);
      }),
    );
}

function topRow({ database, key, bytes, callsPerSecond, runMsPerSecond, group, leader }: TenantFigure): Cell[] {
  const texts = [database, key ?? '(no key)', byteSize(bytes)].map((text) => ({ text }));
  return [...texts, callsPerSecond ?? '?', runMsPerSecond ?? '?', group, leader ?? NO_LEADER];
}

function showCommand(): Command {
  return subcommand('show', 'print the size and the migrations of a tenant, and the members that have it')
    .argument('[key]', KEY_HELP)
    .option('--migrations', 'also print the id, the file and the beginning of each migration that it has run')
    .action((given: string | undefined, options: TenantOptions & { readonly migrations?: boolean }) =>
      withTenants(options, async (client, database) => {
        const key = checkTenantKey(given, database);
        const facts = await existingTenant(client, key);
        const answers = await client.admin.statuses();
        const group = groupOfTenant(client, key);
        const { leader = null, replicas = [] } = groupsOf(answers).find((each) => each.group === group) ?? {};
        const [nodes, names] = [replicas.map(({ node }) => node), nodeNames(answers)];
        const members = nodes.map((node) => `${idAndName(node, names)}${node === leader ? ' (leader)' : ''}`);
        const history = options.migrations === true ? await historyOfTenant(callerPartsOf(client), key, {}) : undefined;
        printResult(options, { ...facts, group, leader, nodes, history }, [
          `${byteSize(facts.bytes)}, ${facts.migrations} migrations, changed at ${new Date(facts.changedAtMs).toJSON()}`,
          `in group ${group}, on ${members.join(', ')}`,
          ...(history ?? []).map(({ id, name, sql }) => [id, printable(name), sql].join('\t')),
        ]);
      }),
    );
}

function copyToCommand(): Command {
  return subcommand('copy-to', 'write a tenant to a new, ordinary SQLite file, as of one moment')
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
        options: TenantOptions & { readonly consistency: 'linearizable' | 'stale' },
      ) =>
        withTenants(options, async (client, database) => {
          const [key, { consistency }] = [checkTenantKey(given, database), options];
          if (consistency !== 'stale') await existingTenant(client, key);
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

function removeCommand(): Command {
  return subcommand('remove', 'delete a tenant from the disks of all members')
    .argument('[key]', KEY_HELP)
    .option('--yes', 'do it; without it, ask')
    .action((given: string | undefined, options: ChangeOptions) =>
      withTenants(options, async (client, database) => {
        const key = checkTenantKey(given, database);
        const { bytes } = await existingTenant(client, key);
        if (!(await confirmed(`Remove ${tenantName(key)}, which has ${byteSize(bytes)}?`, options))) return;
        const removed = await client.machine(database).remove(given ?? NO_KEY);
        printResult(options, { key: given ?? null, removed }, [`removed ${tenantName(key)}`]);
      }),
    );
}

function vacuumCommand(): Command {
  return subcommand('vacuum', 'give the free pages of a tenant back to the disks; its calls wait meanwhile')
    .argument('[key]', KEY_HELP)
    .action((given: string | undefined, options: TenantOptions) =>
      withTenants(options, async (client, database) => {
        const key = checkTenantKey(given, database);
        await existingTenant(client, key);
        const { bytesBefore, bytes } = await vacuumTenant(client, key, { signal: interruption() });
        printResult(options, { key: given ?? null, bytesBefore, bytes }, [
          `${tenantName(key)} had ${byteSize(bytesBefore)}, and has ${byteSize(bytes)}`,
        ]);
      }),
    );
}
