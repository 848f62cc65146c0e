import { existsSync } from 'node:fs';
import { dirname, isAbsolute } from 'node:path';
import { isQuicAddress, type TlsFiles } from '../transports/web-socket.js';
import { type Deno, type DenoPermission, notPermitted } from './deno.js';

/** The addresses and paths that a server uses. */
export interface Resources {
  readonly node: { readonly listen: readonly string[]; readonly seeds?: readonly string[] | undefined };
  /** Empty if it has no HTTP address. */
  readonly http: string;
  /** Empty if it has none. */
  readonly dataFolder: string;
  readonly dataMount?: string | undefined;
  /** Paths of the certificate files. */
  readonly tls?: TlsFiles | undefined;
  /** The URL of the bucket for backups, or the absolute path of their folder. */
  readonly backupsTo?: string | undefined;
}

/**
 * Checks all of Deno's permissions up front, so that a running server neither fails nor prompts. `--allow-net` must
 * also cover members that join later, which cannot be checked here.
 *
 * @throws {FlotillaError} InvalidConfig, with the missing flags
 */
export function requireServePermissions(
  config: Resources,
  deno: Pick<Deno, 'permission' | 'hasQuic'>,
  exists: (path: string) => boolean = existsSync,
): void {
  const missing = neededBy(config).filter((needed) => deno.permission(needed) !== 'granted');
  const mayRead = missing.every((needed) => needed.name !== 'read');
  if (mayRead && config.dataFolder !== '') missing.push(...neededToCreate(config.dataFolder, deno, exists));
  const flags = flagsOf(missing);
  if (usesQuic(config) && !deno.hasQuic) flags.push('--unstable-net');
  if (flags.length > 0) throw notPermitted(flags);
}

/** Whether a `quic:` listener beyond loopback lacks the permissions with which it fits its packets to the path. */
export function lacksQuicPermissions(listen: readonly string[], deno: Pick<Deno, 'permission'> | undefined): boolean {
  if (deno === undefined) return false;
  const needed: DenoPermission[] = [{ name: 'net' }, { name: 'sys', kind: 'networkInterfaces' }];
  return (
    listen.some((address) => address.startsWith('quic:') && !isLoopback(new URL(address).hostname)) &&
    needed.some((permission) => deno.permission(permission) !== 'granted')
  );
}

function isLoopback(host: string): boolean {
  return host === '[::1]' || /^127(\.\d+){3}$/.test(host);
}

/** Whether the server listens on QUIC, or needs it to reach its peers. */
function usesQuic({ node: { listen, seeds = [] } }: Pick<Resources, 'node'>): boolean {
  return listen.some(isQuicAddress) || (seeds.length > 0 && seeds.every(isQuicAddress));
}

/**
 * Deno checks the addresses that its QUIC binds for outgoing connections. Peers are like the seeds, or like this
 * server.
 */
function neededToDialQuic({ listen, seeds = [] }: Resources['node']): DenoPermission[] {
  const hostsOf = (addresses: readonly string[]): string[] =>
    addresses.filter(isQuicAddress).map((address) => new URL(address).hostname);
  const wildcardFor = (host: string): string => (host.startsWith('[') ? '[::]' : '0.0.0.0');
  const peers = hostsOf(seeds.filter((seed) => !listen.includes(seed)));
  const bound =
    peers.length === 0
      ? hostsOf(listen).map(wildcardFor)
      : peers.map((host) => (isLoopback(host) ? host : wildcardFor(host)));
  return bound.map((host) => ({ name: 'net', host: `${host}:0` }));
}

function neededBy({ node, http, dataFolder, dataMount, tls, backupsTo }: Resources): DenoPermission[] {
  const files = tls === undefined ? [] : [tls.ca, tls.cert, tls.key];
  const backups = backupsTo === undefined ? [] : [backupsTo];
  const buckets = backups.filter((place) => !isAbsolute(place));
  const folders = [...(dataFolder === '' ? [] : [dataFolder]), ...backups.filter((place) => isAbsolute(place))];
  // A mount point is told from a folder by comparing it with the one above it.
  const mount = dataMount === undefined ? [] : [dataMount, dirname(dataMount)];
  return [
    ...[...node.listen, ...(node.seeds ?? []), ...(http === '' ? [] : [http]), ...buckets].map((address) =>
      netOf(address),
    ),
    ...(usesQuic({ node }) ? neededToDialQuic(node) : []),
    ...[...folders, ...mount, ...files].map((path) => ({ name: 'read', path }) as const),
    ...folders.map((path) => ({ name: 'write', path }) as const),
    // The metrics report the free space.
    ...(http === '' || dataFolder === '' ? [] : [{ name: 'sys', kind: 'statfs' } as const]),
  ];
}

/** Creating a data folder syncs its parent folders, which requires opening them. */
function neededToCreate(
  dataFolder: string,
  deno: Pick<Deno, 'permission'>,
  exists: (path: string) => boolean,
): DenoPermission[] {
  for (let folder = dataFolder; !exists(folder);) {
    folder = dirname(folder);
    const read = { name: 'read', path: folder } as const;
    if (deno.permission(read) !== 'granted') return [read];
  }
  return [];
}

/** An address is host and port; a name has to be looked up, which Deno allows for all ports of the name or for none. */
function netOf(address: string): DenoPermission {
  const { hostname, host, protocol, port } = new URL(address);
  const isIp = hostname.startsWith('[') || /^[\d.]+$/.test(hostname);
  const usual = protocol === 'https:' || protocol === 'wss:' ? 443 : 80;
  return { name: 'net', host: isIp ? (port === '' ? `${host}:${usual}` : host) : hostname };
}

function flagsOf(permissions: readonly DenoPermission[]): string[] {
  return Array.from(
    Map.groupBy(permissions, ({ name }) => name),
    ([name, some]) => `--allow-${name}=${[...new Set(some.map(valueOf))].join(',')}`,
  );
}

function valueOf(permission: DenoPermission): string {
  switch (permission.name) {
    case 'read':
    case 'write':
      return permission.path;
    case 'net':
      return permission.host ?? '';
    case 'env':
      return permission.variable ?? '';
    case 'sys':
      return permission.kind;
  }
}
