import { resolve } from 'node:path';
import type { BackupsOptions } from '@flotilla/node';
import { invalidConfig } from '@flotilla/errors/internal';
import { LOG_LEVELS, parseAllowedHosts, SpiffePolicy, SVID_RELOAD_MS } from '@flotilla/node/internal';
import {
  backupAccessFromEnvironment,
  backupSettingsOf,
  milliseconds,
  mountOf,
  type ServerConfig,
  tlsFiles,
} from '@flotilla/node/internal/server';
import type { Environment } from './environment.js';
import type { SettingSource } from './load-settings.js';
import { nodeConfig } from './node-settings.js';
import type { SettingValue } from './setting.js';

/**
 * Groups the loaded settings by consumer. The node validates numbers and addresses.
 *
 * @throws {FlotillaError} InvalidConfig
 */
export function serveConfig(
  values: ReadonlyMap<string, SettingValue>,
  sources: ReadonlyMap<string, SettingSource> = new Map(),
  environment: Environment = {},
): ServerConfig {
  const text = (name: string): string | undefined => values.get(name) as string | undefined;
  const number = (name: string): number | undefined => values.get(name) as number | undefined;
  const list = (name: string): readonly string[] | undefined => values.get(name) as readonly string[] | undefined;
  const flag = (name: string): boolean | undefined => values.get(name) as boolean | undefined;
  const listenPages = list('listenPages') ?? [];
  const tls = tlsFiles(text('tlsCa'), text('tlsCert'), text('tlsKey'));
  const spiffe = SpiffePolicy.ofServer({
    spiffeMembers: list('spiffeMembers'),
    spiffeAdmins: list('spiffeAdmins'),
    spiffeClients: list('spiffeClients'),
    spiffeReaders: list('spiffeReaders'),
  });
  const reloadMs =
    spiffe !== undefined && sources.get('tlsReloadMs') === 'default' ? SVID_RELOAD_MS : number('tlsReloadMs');
  const dataFolder = resolve(text('dataFolder') ?? '');
  // The node treats a limit of compaction that was given differently from its default.
  const isLeftToNode = (name: string): boolean => name.startsWith('compaction') && sources.get(name) === 'default';
  const node = nodeConfig(new Map([...values].filter(([name]) => !isLeftToNode(name))));
  return {
    node: { ...node, listen: [...node.listen, ...listenPages] },
    http: text('http') ?? '',
    httpApi: oneOf('httpApi', text('httpApi') ?? 'off', ['off', 'token', 'local'] as const),
    allowedHosts: parseAllowedHosts(list('allowedHosts') ?? []),
    dataFolder,
    dataMount: mountOf(dataFolder, text('dataMount')),
    rejoinAfterRemoval: flag('rejoinAfterRemoval') ?? false,
    startWaitMs: milliseconds('startWaitMs', number('startWaitMs')),
    stopGraceMs: milliseconds('stopGraceMs', number('stopGraceMs')),
    blockingWrites: flag('blockingWrites') ?? false,
    given: new Set([...sources].filter(([, source]) => source !== 'default').map(([name]) => name)),
    tls,
    spiffe,
    listenPages,
    tlsReloadMs: milliseconds('tlsReloadMs', reloadMs),
    quotaBytes: bytes('quotaBytes', number('quotaBytes')),
    visitorQuotaBytes: bytes('visitorQuotaBytes', number('visitorQuotaBytes')),
    historyBytes: number('historyBytes'),
    historyVersions: number('historyVersions'),
    clientConnectionsMax: number('clientConnectionsMax'),
    backups: backupsOf(values, environment, dataFolder),
    allowPlain: flag('allowPlain') ?? false,
    allowedOrigins: list('allowedOrigins') ?? [],
    logLevel: oneOf('logLevel', text('logLevel'), LOG_LEVELS),
    logFormat: oneOf('logFormat', text('logFormat'), ['text', 'json'] as const),
  };
}

function backupsOf(
  values: ReadonlyMap<string, SettingValue>,
  environment: Environment,
  dataFolder: string,
): ServerConfig['backups'] {
  const to = values.get('backupTo') as string | undefined;
  const given = Object.entries({
    everyMs: values.get('backupEveryMs'),
    keepDays: values.get('backupKeepDays'),
    serverSideEncryption: values.get('backupServerSideEncryption'),
    kmsKeyId: values.get('backupKmsKeyId'),
    unencrypted: values.get('backupUnencrypted'),
  }).filter(([, value]) => value !== undefined);
  const options: Omit<BackupsOptions, 'to'> = Object.fromEntries(given);
  if (to !== undefined)
    return backupSettingsOf({ to, ...options, ...backupAccessFromEnvironment(environment) }, dataFolder);
  if (given.length === 0) return undefined;
  throw invalidConfig('backupTo', 'is needed with the other settings of backups');
}

function bytes(key: string, value: number | undefined): number | undefined {
  if (value === undefined || (Number.isSafeInteger(value) && value >= 0)) return value;
  throw invalidConfig(key, `must be a whole number of bytes, got ${value}`);
}

function oneOf<T extends string>(key: string, value: string | undefined, allowed: readonly T[]): T {
  const found = allowed.find((candidate) => candidate === value);
  if (found === undefined) throw invalidConfig(key, `"${value}" is not one of ${allowed.join(', ')}`);
  return found;
}
