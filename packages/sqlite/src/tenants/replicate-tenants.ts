import { mkdir } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { FlotillaClient, InstanceOptions } from '@flotilla/client';
import { callerPartsOf, ClientCaller, instancesFrom } from '@flotilla/client/internal/machine';
import {
  badArgument,
  check,
  checkOptionNames,
  checkOptions,
  DURATION,
  invalidConfig,
  oneOf,
  PATH,
  POSITIVE,
  SIGNAL,
  WHOLE,
} from '@flotilla/errors/internal';
import { memberChangesOf } from '@flotilla/machine/internal';
import { parsePath } from '@flotilla/node/internal';
import {
  copyFileToTenant,
  copyTenantToFile,
  embeddedServerOf,
  type ProgramParts,
  startEmbedded,
} from '@flotilla/node/internal/server';
import { DEFAULT_MACHINE, FeatureLevel } from '@flotilla/protocol/internal';
import { systemRuntime } from '@flotilla/runtime/system';
import {
  loadThreadSource,
  SqliteRunner,
  SyncThreads,
  type TenantDefinition,
  tenantDefinitionOf,
} from '@flotilla/sqlite-engine/internal';
import { nodeDisk } from '@flotilla/storage-node/internal';
import { checkTenantKey, PAGE_BYTES, TENANT_HISTORY, tenantGroups, vacuumTenant } from '@flotilla/tenants/internal';
import type { SqlFunctions } from '../sqlite-api.js';
import type { TenantsMember, TenantsOptions } from './tenants-api.js';

export const TENANT_BYTES_DEFAULT: number = 4 * 2 ** 30;
/** A tenant with some tables needs this much, and a change of a larger one could not be read from its WAL. */
const TENANT_BYTES = { least: 65_536, most: 32 * 2 ** 30 };
const OF_OTHER_FORMS: Readonly<Record<string, string>> = {
  startFrom: 'is for the single database. Call copyFrom for each tenant',
  baseline: 'is for the single database. Give it to copyFrom',
  members: 'is for the single database. Give listen and seeds',
  storage: 'does not apply to tenants, whose files need a folder',
  ...Object.fromEntries(
    ['quotaBytes', 'visitorQuotaBytes', 'historyBytes', 'historyVersions', 'splitBytes', 'splitRequestsPerSecond'].map(
      (name) => [name, 'does not apply to tenants'],
    ),
  ),
};
/** How long a call that needs this member's migrations waits for their check by default (ms). */
const READY_MS = 60_000;
const COPY_RULES = { signal: SIGNAL, timeoutMs: DURATION };

/** `replicateSqlite` with `numGroups`. */
export async function replicateTenants<Commands extends SqlFunctions, Queries extends SqlFunctions>(
  options: TenantsOptions<Commands, Queries>,
): Promise<TenantsMember<Commands, Queries>> {
  const {
    migrations: _migrations,
    commands: _commands,
    queries: _queries,
    module,
    tenantBytesMax = TENANT_BYTES_DEFAULT,
    ...ofServer
  } = options;
  for (const [name, reason] of Object.entries(OF_OTHER_FORMS))
    if ((options as unknown as Record<string, unknown>)[name] !== undefined) throw invalidConfig(name, reason);
  if ((options.maxClusterLevel ?? Infinity) < FeatureLevel.tenants)
    throw invalidConfig('maxClusterLevel', `tenants need level ${FeatureLevel.tenants}`);
  check('folder', options.folder, PATH);
  checkTenantBytes(tenantBytesMax);
  const definition = await tenantDefinitionOf(options, parsePath);
  const threadSource = await loadThreadSource();
  const settings = {
    threadSource,
    definition,
    folder: resolve(parsePath(options.folder, 'folder')),
    module: urlOf(module),
    tenantBytesMax,
  };
  const history = { historyVersions: TENANT_HISTORY.versions, historyBytes: TENANT_HISTORY.bytes };
  let parts: MemberParts | undefined;
  const started = await startEmbedded({ ...ofServer, ...history }, () => (parts = partsOf(settings)));
  const {
    release,
    tenants: { accepted },
  } = parts as MemberParts;
  const server = embeddedServerOf(started);
  let refusal: Error | undefined;
  let isAccepted = false;
  accepted.then(
    () => (isAccepted = true),
    (error: unknown) => (refusal = error as Error),
  );
  const {
    open: { gateway, node },
    lifecycle: { calls: gate },
  } = started;
  const { commands, queries } = definition.functions;
  const kinds = { commands: Object.keys(commands), queries: Object.keys(queries) };
  const client = (wait: InstanceOptions): FlotillaClient | Promise<FlotillaClient> =>
    refusal === undefined ? (gateway.connected ?? gateway.client(wait)) : Promise.reject(refusal);
  /** Only then do the leaders know this member's migrations. */
  const untilAccepted = ({ signal, timeoutMs = READY_MS }: InstanceOptions = {}): Promise<void> =>
    isAccepted ? accepted : server.ready({ timeoutMs, ...(signal && { signal }) });
  const names = [...kinds.commands, ...kinds.queries];
  const tenants = instancesFrom<{ initial: () => never; commands: Commands; queries: Queries }>({
    machine: DEFAULT_MACHINE,
    names,
    gate,
    client,
    callerOf: (callerParts) => new ClientCaller(callerParts, { ...kinds, release, node: () => node.nodeId }),
  });
  return {
    ...server,
    ...memberChangesOf(node),
    of(...given) {
      checkTenantKey(given[0]);
      return tenants.of(...given) as never;
    },
    list: tenants.list as TenantsMember<Commands, Queries>['list'],
    remove: tenants.remove,
    async migrateAll(given) {
      await untilAccepted(given);
      return await tenants.migrateAll(given);
    },
    copyTo: (path, given = {}) =>
      gate.run(async () => {
        checkCopy(path, given, { consistency: oneOf('linearizable', 'stale', 'local') });
        const { key, ...wait } = given;
        await copyTenantToFile(
          callerPartsOf(await client(wait)),
          checkTenantKey(key),
          resolve(parsePath(path, 'path')),
          wait,
        );
      }),
    vacuum: (key, wait = {}) =>
      gate.run(async () => {
        checkOptionNames(wait, Object.keys(COPY_RULES));
        checkOptions(wait, COPY_RULES);
        return await vacuumTenant(await client(wait), checkTenantKey(key), wait);
      }),
    copyFrom: (path, given = {}) =>
      gate.run(async () => {
        checkCopy(path, given, { baseline: WHOLE });
        const { key, baseline = 0, ...wait } = given;
        await untilAccepted(wait);
        const source = { path: resolve(parsePath(path, 'path')), baseline };
        await copyFileToTenant(callerPartsOf(await client(wait)), checkTenantKey(key), source, wait);
      }),
  };
}

interface Settings {
  readonly definition: TenantDefinition;
  readonly folder: string;
  readonly module: string | undefined;
  readonly threadSource: string | undefined;
  readonly tenantBytesMax: number;
}

type OwnGateway = Parameters<MemberParts['tenants']['opened']>[0];

interface MemberParts extends ProgramParts {
  readonly tenants: NonNullable<ProgramParts['tenants']>;
  /** The id of the member's release. */
  readonly release: number;
}

function partsOf({ definition, folder, module, threadSource, tenantBytesMax }: Settings): MemberParts {
  // Hard links need the disk of the tenants, also if `machines` is on one of its own.
  const scratch = join(folder, 'machines', 'scratch');
  const syncs = new SyncThreads();
  const disk = nodeDisk(scratch, syncs.sync);
  const pagesMax = Math.floor(tenantBytesMax / PAGE_BYTES);
  const runner = new SqliteRunner({
    ...definition,
    runtime: systemRuntime,
    module,
    threadSource,
    scratch: `${scratch}/`,
    pagesMax,
  });
  const gateway = Promise.withResolvers<OwnGateway>();
  const client = async (wait: InstanceOptions): Promise<FlotillaClient> => (await gateway.promise).client(wait);
  const { groups, diskBytesOf, accepted, readiness } = tenantGroups({ disk, runner, scratch, tenantBytesMax, client });
  const stop = (): void => {
    runner.stop();
    syncs.stop();
  };
  const open = async (): Promise<Disposable> => {
    await disk.removeFolder(scratch);
    await mkdir(scratch, { recursive: true, mode: 0o700 });
    await runner.start().catch((error: unknown) => {
      stop();
      throw error;
    });
    return { [Symbol.dispose]: stop };
  };
  return {
    groups,
    release: runner.code.release.id,
    tenants: { open, opened: gateway.resolve, accepted, readiness, diskBytesOf, scratch, tenantBytesMax },
  };
}

/** @throws {FlotillaError} InvalidArgument */
export function checkTenantBytes(bytes: number): void {
  check('tenantBytesMax', bytes, POSITIVE);
  const { least, most } = TENANT_BYTES;
  if (bytes < least || bytes > most) throw badArgument('tenantBytesMax', `be from ${least} to ${most}`, bytes);
}

function urlOf(module: URL | string | undefined): string | undefined {
  if (module === undefined || module instanceof URL) return module?.href;
  check('module', module, PATH);
  return /^[a-z][a-z+.-]+:/.test(module) ? module : pathToFileURL(resolve(module)).href;
}

function checkCopy(path: string, options: object, rules: Parameters<typeof checkOptions>[1]): void {
  check('path', path, PATH);
  checkOptionNames(options, ['key', ...Object.keys(COPY_RULES), ...Object.keys(rules)]);
  checkOptions(options, { ...COPY_RULES, ...rules });
}
