import type { BackupSettings } from '@flotilla/backups/internal';
import { requireSupportedDeno } from '@flotilla/runtime/internal';
import { checkClusterConfig, type ClusterNodeConfig } from '@flotilla/cluster/internal';
import { invalidConfig } from '@flotilla/errors/internal';
import { canonicalAddress } from '@flotilla/routing/internal';
import type { NodeStorage } from '@flotilla/storage';
import { isLoopbackAddress, type Transport } from '@flotilla/transport';
import { originMatcher, parseAddress } from '@flotilla/transport/internal/multiplex';
import { denoHere } from '../deno/deno.js';
import { requireServePermissions } from '../deno/serve-permissions.js';
import { isLoopbackUrl } from '../http/http-address.js';
import type { LogLevel } from '../log/logger.js';
import type { SpiffePolicy } from '../spiffe/spiffe-policy.js';
import { isQuicAddress, requireCertificates, type TlsFiles } from '../transports/web-socket.js';

/** Whether a server has the HTTP API. With `local`, requests from its computer need no token. */
export type HttpApiMode = 'off' | 'token' | 'local';

/** The settings of a server, divided into those of the node and those of the process. */
export interface ServerConfig {
  readonly node: ClusterNodeConfig;
  /** Address of health checks and metrics; empty if the server has none. */
  readonly http: string;
  readonly httpApi: HttpApiMode;
  /** Host names that HTTP requests may use besides addresses and localhost. */
  readonly allowedHosts: readonly string[];
  /** Absolute; empty with `storage`. */
  readonly dataFolder: string;
  /** A program's own storage, in the place of the data folder. */
  readonly storage?: NodeStorage | undefined;
  /** A program's own transports, which come before the built-in ones. */
  readonly transports?: readonly Transport[] | undefined;
  /** How long a start waits for a folder or a port that is in use, in ms. */
  readonly startWaitMs: number;
  /** How long a stop waits for running work, in ms. */
  readonly stopGraceMs: number;
  /** A mount point that must be there before the data folder is touched. Absolute. */
  readonly dataMount: string | undefined;
  /** Whether a removed member waits to be stopped, and joins as a new one at its next start. */
  readonly rejoinAfterRemoval: boolean;
  /** Whether small writes to a fast disk are made on the event loop. */
  readonly blockingWrites: boolean;
  /** Settings that were given explicitly, from any source. */
  readonly given: ReadonlySet<string>;
  /** Files in PEM; all three or none. */
  readonly tls: TlsFiles | undefined;
  /** Whether `tls` has the contents of the files instead of their paths. */
  readonly isTlsText?: boolean;
  /** Who may connect, if certificates are judged by their SPIFFE ids. */
  readonly spiffe?: SpiffePolicy | undefined;
  /** How often these files are checked for renewal, in ms. 0: only on request. */
  readonly tlsReloadMs: number;
  /**
   * Memory that the data may take, in bytes; 0: without a quota; undefined: it follows from the memory of the process.
   */
  readonly quotaBytes: number | undefined;
  /** The bytes of keys up to which holders of tokens can add data; 0 or undefined: up to the quota. */
  readonly visitorQuotaBytes?: number | undefined;
  /** How much history each group keeps that this server leads; undefined: the default. */
  readonly historyBytes?: number | undefined;
  readonly historyVersions?: number | undefined;
  /** Connections of clients, over all listeners; undefined: the default. */
  readonly clientConnectionsMax?: number | undefined;
  /** Undefined without automatic backups. */
  readonly backups?: BackupSettings | undefined;
  readonly allowPlain: boolean;
  /** Origins of the pages that may connect. */
  readonly allowedOrigins: readonly string[];
  /** The addresses of `node.listen` for pages, which show a token or a signature instead of mutual TLS. */
  readonly listenPages: readonly string[];
  readonly logLevel: LogLevel;
  readonly logFormat: 'text' | 'json';
}

/**
 * Validates everything but the HTTP address, without any I/O. @throws {FlotillaError} InvalidConfig naming the setting
 */
export function validateConfig(config: ServerConfig): void {
  checkClusterConfig(config.node, canonicalAddress);
  originMatcher(config.allowedOrigins);
  checkSpiffe(config);
  checkListenAddresses(config);
  checkHttpApi(config);
  checkVisitorQuota(config);
  checkClientConnections(config);
  checkHistory(config);
  checkRejoin(config);
  requireCertificates('seeds', builtInAddresses(config, config.node.seeds), config.tls);
  requirePermissions(config);
}

/** Leaves out the addresses that a program's own transports serve. Those have their own rules. */
export function builtInAddresses({ transports = [] }: ServerConfig, addresses: readonly string[] = []): string[] {
  const schemes = transports.flatMap((transport) => transport.schemes);
  return addresses.filter((address) => !schemes.some((scheme) => address.toLowerCase().startsWith(scheme)));
}

/** @throws {FlotillaError} InvalidConfig, with the flags that Deno lacks */
export function requirePermissions(config: ServerConfig): void {
  const deno = denoHere();
  if (deno === undefined) return;
  requireSupportedDeno();
  const { listen, seeds } = config.node;
  const node = { listen: builtInAddresses(config, listen), seeds: builtInAddresses(config, seeds) };
  const tls = config.isTlsText === true ? undefined : config.tls;
  requireServePermissions({ ...config, node, tls, backupsTo: config.backups?.place.store.name }, deno);
}

function checkRejoin({ rejoinAfterRemoval, node, storage }: ServerConfig): void {
  if (!rejoinAfterRemoval) return;
  if (node.nodeId !== undefined)
    throw invalidConfig('rejoinAfterRemoval', 'contradicts nodeId: the id of a removed member is not used again');
  if (storage !== undefined)
    throw invalidConfig('rejoinAfterRemoval', 'contradicts storage: only a folder can be set aside');
}

function checkSpiffe({ spiffe, tls, node, listenPages }: ServerConfig): void {
  if (spiffe === undefined) return;
  if (tls === undefined)
    throw invalidConfig('spiffeMembers', 'needs certificates: set tlsCa, tlsCert and tlsKey, or tls in a program');
  spiffe.requireWss(
    'listen',
    node.listen.filter((address) => !listenPages.includes(address)),
  );
  // A plain listener for pages gives no rights without a token.
  spiffe.requireWss('listenPages', listenPages.filter(isQuicAddress));
  spiffe.requireWss('advertise', node.advertise ?? []);
  spiffe.requireWss('seeds', node.seeds ?? []);
}

/** With less history, a group would log a compaction after every few writes. */
const HISTORY_MIN = { historyBytes: 65_536, historyVersions: 100 } as const;

function checkHistory(config: ServerConfig): void {
  for (const key of ['historyBytes', 'historyVersions'] as const) {
    const value = config[key];
    if (value === undefined || (Number.isSafeInteger(value) && value >= HISTORY_MIN[key])) continue;
    throw invalidConfig(key, `must be an integer ≥ ${HISTORY_MIN[key]}, got ${value}`);
  }
}

function checkClientConnections({ clientConnectionsMax: max }: ServerConfig): void {
  if (max === undefined || (Number.isInteger(max) && max >= 1 && max <= 1_000_000)) return;
  throw invalidConfig('clientConnectionsMax', `must be an integer from 1 to 1000000, got ${max}`);
}

function checkVisitorQuota({ quotaBytes = 0, visitorQuotaBytes = 0 }: ServerConfig): void {
  if (quotaBytes === 0 || visitorQuotaBytes < quotaBytes) return;
  throw invalidConfig('visitorQuotaBytes', `must be below quotaBytes (${quotaBytes}), got ${visitorQuotaBytes}`);
}

function checkHttpApi({ httpApi, http, listenPages }: ServerConfig): void {
  if (httpApi === 'local' && !isLoopbackUrl(http)) {
    throw invalidConfig('httpApi', `local needs an http address on loopback, got "${http}"; otherwise use token`);
  }
  if (httpApi === 'token' && http === '' && !listenPages.some((address) => /^wss?:/i.test(address))) {
    throw invalidConfig('httpApi', 'needs the option http, or a ws: or wss: address in listenPages');
  }
}

const SCHEMES: ReadonlySet<string> = new Set(['ws:', 'wss:', 'quic:', 'wt:']);

/**
 * Checks that each listen and advertise address has a usable transport and can be dialled. Name resolution and free
 * ports are checked later, when binding.
 *
 * @throws {FlotillaError} InvalidConfig naming the setting
 */
export function checkListenAddresses(config: ServerConfig): void {
  const { node, listenPages, tls, allowPlain } = config;
  // Another transport would let pages in without a token.
  if (builtInAddresses(config, listenPages).length < listenPages.length)
    throw invalidConfig('listenPages', 'needs a built-in transport, and one in transports has taken its scheme');
  const seen = new Set<string>();
  for (const address of builtInAddresses(config, node.listen)) {
    const key = listenPages.includes(address) ? 'listenPages' : 'listen';
    const { scheme, host, kind, port = 0 } = parseAddress(address);
    if (!SCHEMES.has(scheme)) throw invalidConfig(key, `must begin with ws:, wss:, quic: or wt:, got ${address}`);
    if (key === 'listenPages' && scheme === 'quic:') {
      throw invalidConfig(key, `${address}: pages speak ws:, wss: and wt:, and no raw QUIC`);
    }
    requireCertificates(key, [address], tls);
    if (scheme === 'ws:' && kind !== 'name' && !isLoopbackAddress(host) && !allowPlain) {
      throw invalidConfig(
        key,
        `plain ${address} is for loopback only: use wss: with certificates ("flotilla cert" makes them), or allow it with allowPlain (--allow-plain)`,
      );
    }
    if (isMulticastOrReserved(host))
      throw invalidConfig(key, `${address} cannot be listened on: it is a multicast or reserved address`);
    // QUIC uses UDP, so its ports do not collide with WebSocket's.
    const place = `${scheme.startsWith('ws') ? 'TCP' : 'UDP'} ${host} ${port}`;
    // Listeners for pages are told from the others by their address, even with port 0.
    if ((port !== 0 || key === 'listenPages') && seen.has(place))
      throw invalidConfig(key, `${address} is listened on twice`);
    seen.add(place);
  }
  checkAdvertised(config);
}

function checkAdvertised({ node, listenPages }: ServerConfig): void {
  for (const address of node.listen) {
    const { scheme, host } = parseAddress(address);
    const isAdvertised = !listenPages.includes(address) || scheme !== 'ws:';
    if (isWildcard(host) && isAdvertised && node.advertise === undefined) {
      throw invalidConfig(
        'advertise',
        `${address} is every address of this computer: advertise the one that other nodes can reach`,
      );
    }
  }
  for (const address of node.advertise ?? []) {
    const { host, port } = parseAddress(address);
    if (isWildcard(host) || port === 0) {
      throw invalidConfig(
        'advertise',
        `${address} cannot be dialled by other nodes: give a host and a port of this computer`,
      );
    }
  }
}

/** Multicast, reserved and broadcast addresses (RFC 6890): no machine can own one. */
function isMulticastOrReserved(host: string): boolean {
  return /^(22[4-9]|2[3-5]\d)\.|^ff[0-9a-f]{2}:/.test(host);
}

function isWildcard(host: string): boolean {
  return host === '0.0.0.0' || host === '::';
}
