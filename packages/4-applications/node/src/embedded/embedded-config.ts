import { join, resolve } from 'node:path';
import {
  check,
  checkNoneUnset,
  checkOptions,
  FLAG,
  FUNCTION,
  type GuardedOptions,
  invalidConfig,
  LIST,
  oneOf,
  PATH,
  record,
  type Rules,
  TEXT,
  WHOLE,
} from '@flotilla/errors/internal';
import type { LogEngine, NodeStorage } from '@flotilla/storage';
import { parsePath } from '../files/parse-path.js';
import { LOG_LEVELS } from '../log/logger.js';
import type { ServerConfig } from '../server/server-config.js';
import { milliseconds, mountOf, SERVER_DEFAULTS, tlsFiles } from '../server/shared-settings.js';
import { SVID_RELOAD_MS } from '../spiffe/svid.js';
import type { SpiffePolicy } from '../spiffe/spiffe-policy.js';
import type { EmbeddedOptions } from './embedded-options.js';

const RULES: Rules = {
  folder: PATH,
  transports: LIST,
  dataMount: PATH,
  tlsCa: PATH,
  tlsCert: PATH,
  tlsKey: PATH,
  tlsReloadMs: WHOLE,
  allowPlain: FLAG,
  startWaitMs: WHOLE,
  stopGraceMs: WHOLE,
  takeOver: FLAG,
  onFailed: FUNCTION,
  log: FUNCTION,
  logLevel: oneOf(...LOG_LEVELS),
  logFormat: oneOf('text', 'json'),
};

const WITHOUT_TLS = 'run without certificates, where every local caller has all rights';
const GUARDED: GuardedOptions = {
  tls: WITHOUT_TLS,
  dataMount: 'start with an empty folder if its disk is missing',
  spiffeMembers: 'judge certificates by their names, and not by SPIFFE ids',
};
/** Beside `tls`, these open nothing. */
const GUARDED_FILES: GuardedOptions = { tlsCa: WITHOUT_TLS, tlsCert: WITHOUT_TLS, tlsKey: WITHOUT_TLS };

/** The names in `EmbeddedOptions`. */
export const EMBEDDED_OPTION_NAMES: readonly string[] = [...Object.keys(RULES), 'storage', 'tls', 'logger'];

/**
 * The settings of a server that has neither HTTP, nor pages, nor a quota.
 *
 * @throws {FlotillaError} InvalidArgument, InvalidConfig
 */
export function embeddedConfig(options: EmbeddedOptions, spiffe: SpiffePolicy | undefined): Omit<ServerConfig, 'node'> {
  checkNoneUnset(options, GUARDED);
  if (options.tls === undefined) checkNoneUnset(options, GUARDED_FILES);
  checkOptions(options, RULES);
  checkParts(options);
  const { storage, transports, tlsReloadMs = spiffe && SVID_RELOAD_MS } = options;
  if (spiffe !== undefined && transports !== undefined)
    throw invalidConfig('transports', 'contradicts spiffeMembers, which only the built-in wss: transport enforces');
  const dataFolder = resolvedFolder(options);
  return {
    http: '',
    httpApi: 'off',
    allowedHosts: [],
    allowedOrigins: [],
    listenPages: [],
    quotaBytes: 0,
    given: new Set(),
    rejoinAfterRemoval: false,
    // The event loop belongs to the program around the server.
    blockingWrites: false,
    dataFolder,
    dataMount: mountOf(dataFolder, pathOf(options, 'dataMount')),
    storage: storage && borrowedStorage(storage),
    transports,
    ...tlsOf(options),
    spiffe,
    tlsReloadMs: milliseconds('tlsReloadMs', tlsReloadMs ?? SERVER_DEFAULTS.tlsReloadMs),
    startWaitMs: milliseconds('startWaitMs', options.startWaitMs ?? SERVER_DEFAULTS.startWaitMs),
    stopGraceMs: milliseconds('stopGraceMs', options.stopGraceMs ?? SERVER_DEFAULTS.stopGraceMs),
    allowPlain: options.allowPlain ?? false,
    logLevel: options.logLevel ?? 'info',
    logFormat: options.logFormat ?? 'text',
  };
}

function checkParts({ storage, transports = [], logger }: EmbeddedOptions): void {
  if (logger !== undefined) checkMethods('logger', logger, LOG_LEVELS);
  for (const [at, transport] of transports.entries()) {
    checkMethods(`transports[${at}]`, transport, ['listen', 'dial', 'close']);
    check(`transports[${at}].schemes`, transport.schemes, LIST);
  }
  if (storage === undefined) return;
  checkMethods('storage', storage, ['log', 'close']);
  checkMethods('storage.catalog', storage.catalog, ['load', 'save']);
  record('storage.snapshots', storage.snapshots);
}

function checkMethods(option: string, part: unknown, methods: readonly string[]): void {
  for (const method of methods) check(`${option}.${method}`, record(option, part)[method], FUNCTION);
}

function resolvedFolder(options: EmbeddedOptions): string {
  if (options.storage === undefined) check('folder', options.folder, PATH);
  else if ((options.folder ?? options.dataMount) !== undefined)
    throw invalidConfig('storage', 'takes the place of folder and dataMount; leave those out');
  const folder = pathOf(options, 'folder');
  return folder === undefined ? '' : resolve(folder);
}

function pathOf(
  options: EmbeddedOptions,
  name: 'folder' | 'dataMount' | 'tlsCa' | 'tlsCert' | 'tlsKey',
): string | undefined {
  const path = options[name];
  return path === undefined ? undefined : parsePath(path, name);
}

function tlsOf(options: EmbeddedOptions): Pick<ServerConfig, 'tls' | 'isTlsText'> {
  const { tls } = options;
  const files = tlsFiles(pathOf(options, 'tlsCa'), pathOf(options, 'tlsCert'), pathOf(options, 'tlsKey'));
  if (tls === undefined) return { tls: files };
  if (files !== undefined) throw invalidConfig('tls', 'takes the place of tlsCa, tlsCert and tlsKey; leave those out');
  if (typeof tls === 'object') {
    for (const name of ['ca', 'cert', 'key']) check(`tls.${name}`, record('tls', tls)[name], TEXT);
    return { tls, isTlsText: true };
  }
  check('tls', tls, PATH);
  const folder = parsePath(tls, 'tls');
  return { tls: { ca: join(folder, 'ca.pem'), cert: join(folder, 'cert.pem'), key: join(folder, 'key.pem') } };
}

/**
 * A start that finds its port taken is repeated. So the node must not close the storage, and gets the same log again.
 */
function borrowedStorage(storage: NodeStorage): NodeStorage {
  const { durability, snapshots, catalog, machineFolders } = storage;
  const leaveOpen = (): Promise<void> => Promise.resolve();
  let onlyLog: LogEngine | undefined;
  const log = async (worker: number): Promise<LogEngine> => (onlyLog ??= await storage.log(worker));
  return { durability, snapshots, catalog, machineFolders, log, close: leaveOpen, [Symbol.asyncDispose]: leaveOpen };
}
