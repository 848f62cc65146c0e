import { lookup } from 'node:dns/promises';
import type { ClusterNode } from '@flotilla/cluster';
import { invalidConfig } from '@flotilla/errors/internal';
import { METADATA_GROUP, parentOf, parseAddress } from '@flotilla/routing/internal';
import type { MemberNotes } from '../lifecycle/member-notes.js';
import type { ServerLifecycle } from '../lifecycle/server-lifecycle.js';
import type { Logger } from '../log/logger.js';
import { bindError } from './preconditions.js';
import type { ServerConfig } from './server-config.js';

/**
 * Refuses seeds that mean this server by an address at which it does not listen: it would wait for itself for ever. The
 * node recognises every other spelling of its own address by asking there.
 *
 * An address where a listener can be opened belongs to this computer, and has no listener. Addresses of 127.0.0.0/8
 * are left out: computers that run several servers give each its own.
 *
 * @param own Where the server listens, and what it advertises
 * @throws {FlotillaError} InvalidConfig
 */
export async function checkOwnSeeds(seeds: readonly string[], own: readonly string[]): Promise<void> {
  const ownAddresses = own.map(parseAddress);
  const isOwnPort = (port: number): boolean => ownAddresses.some((each) => each.port === port);
  const places = seeds.map(parseAddress);
  if (places.some(({ text }) => own.includes(text))) return;
  const candidates = places.filter(({ scheme, host, port }) => {
    return scheme.startsWith('ws') && isOwnPort(port) && host !== 'localhost' && !host.startsWith('127.');
  });
  // A name for several servers may come to show this one later. One without an address cannot be bound below.
  const found = await Promise.all(
    candidates.filter(({ kind }) => kind === 'name').map(({ host }) => lookup(host, { all: true }).catch(() => [])),
  );
  if (found.some((addresses) => addresses.length > 1)) return;
  const errors = await Promise.all(candidates.map(({ host, port }) => bindError(host, port)));
  const unused = candidates.find((_, at) => errors[at] === undefined);
  if (unused === undefined || errors.some((error) => error?.code === 'EADDRINUSE')) return;
  const reason =
    `no seed is this server's own address. ${unused.text} is on this computer, but the server listens on ${[...new Set(own)].join(', ')}. ` +
    'Listen on that address, or correct the seeds';
  throw invalidConfig('seeds', reason);
}

/** Servers that start together have a cluster by then (ms). */
const EMPTY_REPORT_MS = 15_000;

/** Says why a server with an empty folder has no cluster, also to a program that has asked for no log. */
export function warnWhileEmpty(
  node: ClusterNode,
  notes: MemberNotes | undefined,
  { runtime, logger }: Pick<ServerLifecycle, 'runtime' | 'logger'>,
): Disposable {
  if (node.nodeId === 0 && notes !== undefined) {
    const note =
      `this server had a cluster with ${notes.others.join(', ')}, and its folder is empty. It joins that cluster, so ` +
      `start those servers. If the cluster is gone for good, delete ${notes.path}`;
    logger.warn('data_folder.empty', { note });
  }
  const timer = runtime.setTimer(EMPTY_REPORT_MS, () => {
    const { lifecycle } = node;
    if (node.nodeId === 0 && lifecycle.phase === 'bootstrapping')
      logger.warn('data_folder.empty', { note: lifecycle.waitingFor });
  });
  return { [Symbol.dispose]: () => timer.cancel() };
}

const NOTES = {
  numGroups: 'fixed when the cluster was founded',
  replicationFactor: 'only used to found a cluster; "flotilla replication-factor COUNT" changes it',
} as const;

/** Warns once the node is ready if a setting that only founds a cluster differs from what its cluster has. */
export function warnOfIgnoredSettings(
  { node: config, given }: Pick<ServerConfig, 'node' | 'given'>,
  node: Pick<ClusterNode, 'whenReady' | 'status' | 'routing'>,
  logger: Pick<Logger, 'warn'>,
): void {
  const report = (): void => {
    const routing = node.routing();
    const founded = [...routing.groups.keys()].filter(
      (group) => group !== METADATA_GROUP && parentOf(routing, group) === undefined,
    );
    const cluster = { numGroups: founded.length, replicationFactor: node.status().replicationFactor };
    for (const setting of ['numGroups', 'replicationFactor'] as const) {
      if (!given.has(setting) || config[setting] === cluster[setting]) continue;
      logger.warn('setting.ignored', {
        setting,
        given: config[setting],
        cluster: cluster[setting],
        note: NOTES[setting],
      });
    }
  };
  // A failure or stop of the node is reported elsewhere.
  node.whenReady().then(report, () => undefined);
}
