import { join, resolve } from 'node:path';
import type { ClusterNode, ClusterNodeConfig, ReplaceRebalancerParts } from '@flotilla/cluster';
import {
  check,
  checkOptions,
  FLAG,
  FUNCTION,
  invalidConfig,
  LIST,
  oneOf,
  PATH,
  record,
  type Rules,
  TEXT,
  WHOLE,
} from '@flotilla/errors/internal';
import { systemRuntime } from '@flotilla/runtime/system';
import { parsePath } from './files/parse-path.js';
import { parseAllowedHosts } from './http/http-address.js';
import { createLogger, LOG_LEVELS, type LogLevel } from './log/logger.js';
import type { ProgramParts } from './server/open-node.js';
import type { ServerConfig } from './server/server-config.js';
import { type StartedNode, startNode } from './server/start-node.js';
import { SVID_RELOAD_MS } from './spiffe/renewing-transport.js';
import { type SpiffeOptions, SpiffePolicy } from './spiffe/spiffe-policy.js';

/** Options for `serve`: those of the node, and what its process needs. */
export interface ServeOptions extends Omit<ClusterNodeConfig, 'listen' | 'seeds'>, SpiffeOptions {
  /** Folder for the data of this server alone; made if missing. */
  readonly folder: string;
  /** Addresses for peers and clients, such as `ws://127.0.0.1:7101`. */
  readonly listen: string | readonly string[];
  /**
   * Addresses of the first servers of the cluster, the same on all of them (default: this server alone, which then
   * founds a cluster of one).
   */
  readonly seeds?: readonly string[];
  /**
   * Needed for `wss:` and `quic:` addresses: the folder that `flotilla cert node` made. Renewed certificates are read
   * again every minute, or with `spiffeMembers` every second.
   */
  readonly tls?: string;
  /** Allows `ws:` beyond this computer, which anybody on the way can read and forge (default false). */
  readonly allowPlain?: boolean;
  /** Addresses for clients with a token, such as pages: `ws:` on loopback behind a proxy, or with `tls` also `wss:` and `wt:`. */
  readonly listenPages?: string | readonly string[];
  /** Origins of the pages that may connect (default none). `http://localhost:*` stands for any port. */
  readonly allowedOrigins?: readonly string[];
  /**
   * Address of `/livez`, `/readyz`, `/metrics`, `/status` and `/console`, such as `http://127.0.0.1:7201` (default:
   * none). Anybody who can reach it can read them.
   */
  readonly http?: string;
  /**
   * Serves the HTTP API below `/v1/`, at `http` and on the listeners for pages (default `off`). With `token`, every
   * request needs one. With `local`, requests from this computer to `http` need none.
   */
  readonly httpApi?: 'off' | 'token' | 'local';
  /** Host names that requests to `http` may use besides addresses and localhost; `*` allows all. */
  readonly allowedHosts?: readonly string[];
  /** Memory that the data may take, in bytes (default: from the memory of the process; 0: no quota). */
  readonly quotaBytes?: number;
  /**
   * Once the keys on this server take this many bytes, holders of tokens can add no more. The rest of the quota stays
   * for clients without a token (default and 0: no such limit).
   */
  readonly visitorQuotaBytes?: number;
  /** Replaces parts of the rebalancer. Give all servers the same: it runs on the leader of group 0. */
  readonly rebalancerParts?: ReplaceRebalancerParts;
  /** Receives the log, line by line (default: no log). */
  readonly log?: (line: string) => void;
  /** `debug`, `info` (default), `warn` or `error`. */
  readonly logLevel?: LogLevel;
}

/** A server inside this program. */
export interface EmbeddedServer extends AsyncDisposable {
  /** The node itself: status, readiness, metrics, members, events. */
  readonly node: ClusterNode;
  /** Resolves once the server serves; rejects with what made it fail. */
  ready(signal?: AbortSignal): Promise<void>;
  /** Hands over leadership, then closes everything. Idempotent. */
  stop(): Promise<void>;
}

const TLS_RELOAD_MS = 60_000;
/** The node checks the other options. */
const RULES: Rules = {
  tls: PATH,
  allowPlain: FLAG,
  allowedOrigins: LIST,
  http: TEXT,
  httpApi: oneOf('off', 'token', 'local'),
  allowedHosts: LIST,
  quotaBytes: WHOLE,
  visitorQuotaBytes: WHOLE,
  rebalancerParts: FUNCTION,
  log: FUNCTION,
  logLevel: oneOf(...LOG_LEVELS),
};

/**
 * Runs a server inside this program. Resolves once it listens, which is before the cluster has its founders together:
 * await `ready` for that. It installs no signal handlers and writes nothing but its folder.
 *
 * @throws {FlotillaError} StorageLocked, StorageCorrupt, StorageFailed, StorageFull, InvalidConfig, AddressInUse,
 * IncompatibleVersion
 * @example
 * const server = await serve({ folder: 'data', listen: 'ws://127.0.0.1:7101' });
 * await server.ready();
 */
export async function serve(options: ServeOptions): Promise<EmbeddedServer> {
  const { open, stop } = await startEmbedded(options);
  const { node } = open;
  return { node, ready: (signal) => node.whenReady(signal), stop, [Symbol.asyncDispose]: stop };
}

/** Checks the options of `serve`, and starts the server. */
export async function startEmbedded(options: ServeOptions, parts: ProgramParts = {}): Promise<StartedNode> {
  check('folder', record('options', options)['folder'], PATH);
  checkOptions(options, RULES);
  const { rebalancerParts, ...settings } = options;
  const config = embeddedConfig(settings);
  const logger = createLogger({
    level: config.logLevel,
    format: config.logFormat,
    write: options.log ?? (() => undefined),
    wallClock: () => systemRuntime.wallClock(),
  });
  return await startNode(config, { ...parts, rebalancerParts, logger });
}

function embeddedConfig(options: ServeOptions): ServerConfig {
  const { folder, listen, seeds, tls, allowPlain, allowedOrigins, quotaBytes, log: _log, logLevel, ...rest } = options;
  const { http, httpApi = 'off', allowedHosts, listenPages = [], visitorQuotaBytes, ...others } = rest;
  const { spiffeMembers, spiffeAdmins, spiffeClients, spiffeReaders, ...node } = others;
  const spiffe = SpiffePolicy.ofServer({ spiffeMembers, spiffeAdmins, spiffeClients, spiffeReaders });
  if (http === undefined && allowedHosts !== undefined) throw invalidConfig('allowedHosts', 'needs the option http');
  const addresses = typeof listen === 'string' ? [listen] : listen;
  const pages = typeof listenPages === 'string' ? [listenPages] : listenPages;
  check('listenPages', pages, LIST);
  const tlsFolder = tls === undefined ? undefined : parsePath(tls, 'tls');
  return {
    node: {
      ...node,
      listen: Array.isArray(addresses) ? [...addresses, ...pages] : addresses,
      seeds: seeds ?? addresses,
    },
    http: http ?? '',
    httpApi,
    allowedHosts: parseAllowedHosts(allowedHosts ?? []),
    dataFolder: resolve(parsePath(folder, 'folder')),
    dataMount: undefined,
    rejoinAfterRemoval: false,
    // The event loop belongs to the program around the server.
    blockingWrites: false,
    given: new Set(Object.entries(node).flatMap(([name, value]) => (value === undefined ? [] : name))),
    tls:
      tlsFolder === undefined
        ? undefined
        : { ca: join(tlsFolder, 'ca.pem'), cert: join(tlsFolder, 'cert.pem'), key: join(tlsFolder, 'key.pem') },
    spiffe,
    tlsReloadMs: spiffe === undefined ? TLS_RELOAD_MS : SVID_RELOAD_MS,
    quotaBytes,
    visitorQuotaBytes,
    allowPlain: allowPlain ?? false,
    allowedOrigins: allowedOrigins ?? [],
    listenPages: pages,
    logLevel: logLevel ?? 'info',
    logFormat: 'text',
  };
}
