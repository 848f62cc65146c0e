import { CLUSTER_SETTINGS, type ClusterEvent, type GroupObserver } from '@flotilla/cluster';
import { FOUNDING_OPTIONS, groupStopped, knownOptions, whenVoting } from '@flotilla/cluster/internal';
import {
  check,
  checkNoneUnset,
  checkOptions,
  FLAG,
  FUNCTION,
  type GuardedOptions,
  invalidConfig,
  isFlotillaError,
  LIST,
  oneOf,
  POSITIVE,
  type Rules,
  TEXT,
  WHOLE,
} from '@flotilla/errors/internal';
import { backupSettingsOf } from '../backups/backups-option.js';
import { closeInOrder } from '../close-in-order.js';
import { parseAllowedHosts } from '../http/http-address.js';
import { publicReadiness } from '../http/public-status.js';
import { archiveDataFolder, wasRemovedBeforeStart, whenClusterAnswers } from '../lifecycle/removed-member.js';
import { ServerLifecycle } from '../lifecycle/server-lifecycle.js';
import type { EmbeddedServer, ServeOptions } from './embedded-server.js';
import { heapTooSmall } from '../server/heap-too-small.js';
import type { ProgramParts } from '../server/open-node.js';
import type { ServerConfig } from '../server/server-config.js';
import { type StartedNode, startNode } from '../server/start-node.js';
import { SpiffePolicy } from '../spiffe/spiffe-policy.js';
import { EMBEDDED_OPTION_NAMES, embeddedConfig } from './embedded-config.js';
import { callProgram } from './embedded-log.js';
import { type Program, startInProgram } from './start-in-program.js';
import { waitingForStart, whenServing, whenStable } from './wait-for-start.js';

const RULES: Rules = {
  allowedOrigins: LIST,
  http: TEXT,
  httpApi: oneOf('off', 'token', 'local'),
  allowedHosts: LIST,
  quotaBytes: WHOLE,
  clientConnectionsMax: POSITIVE,
  visitorQuotaBytes: WHOLE,
  historyBytes: WHOLE,
  historyVersions: WHOLE,
  rejoinAfterRemoval: FLAG,
  rebalancerParts: FUNCTION,
  onEvent: FUNCTION,
};
const GUARDED: GuardedOptions = {
  allowedHosts: 'accept any host name beyond loopback',
  visitorQuotaBytes: 'let holders of tokens use the whole quota',
};
/** The default. Each further group costs processor time. */
const GROUPS_WITH_DATABASES = 16;
/** These are checked where they are read. */
const OTHER_NAMES = ['backups', 'listenPages', 'spiffeMembers', 'spiffeAdmins', 'spiffeClients', 'spiffeReaders'];

/** Makes what a program adds to its server. It is called again if the server joins as a new member. */
type PartsOf = (lifecycle: ServerLifecycle) => ProgramParts;

/** Checks the options of `serve`, and starts a server of a cluster inside this program. */
export async function startEmbedded(options: ServeOptions, partsOf: PartsOf = () => ({})): Promise<StartedNode> {
  checkNoneUnset(options, GUARDED);
  const config = serverConfig(withLists(options));
  return await startInProgram(options, config, async (program) => {
    const start = (current: ServerConfig): Promise<StartedNode> => {
      const lifecycle = new ServerLifecycle(current, program);
      const parts = { ...partsOf(lifecycle), ...listenersOf(options, program) };
      const defaults = parts.databases && { numGroups: GROUPS_WITH_DATABASES };
      return startNode({ ...current, node: { ...defaults, ...current.node } }, lifecycle, parts);
    };
    let started = await start(config);
    if (config.rejoinAfterRemoval) {
      // The program must not get a node that is about to be replaced.
      await whenClusterAnswers(started.open);
      if (wasRemovedBeforeStart(started.open)) {
        await started.stop();
        started = await start(await archiveDataFolder(config, program.logger));
      }
    }
    void started.failed.then(program.failed);
    started.open.deploys?.accepted.catch(
      (error: unknown) => isFlotillaError(error, 'InvalidConfig') && program.failed(error),
    );
    void started.open.outgrown.then((memory) => program.failed(heapTooSmall(memory)));
    let stopping: Promise<void> | undefined;
    return { ...started, stop: () => (stopping ??= closeInOrder(started.stop, program.close)) };
  });
}

/** What a program may use of its server. */
export function embeddedServerOf(started: StartedNode): EmbeddedServer {
  const { open, client, readiness, stop } = started;
  const { node, reloader } = open;
  const ready = async (signal?: AbortSignal): Promise<void> => {
    await whenServing(started, signal);
    await whenVoting(node, signal);
    await whenStable(started, signal);
  };
  return {
    node,
    ready: waitingForStart('ready', ready, readiness),
    readiness: () => publicReadiness(readiness()),
    client: waitingForStart('client', client, readiness),
    reloadCertificates: async () => reloader?.reload(),
    stop,
    [Symbol.asyncDispose]: stop,
  };
}

function listenersOf({ rebalancerParts, onEvent }: ServeOptions, program: Program): ProgramParts {
  const observer: GroupObserver = { groupStopped: (group, cause) => program.failed(groupStopped(group, cause)) };
  const tell = onEvent && ((event: ClusterEvent): void => callProgram('onEvent', () => onEvent(event)));
  return { rebalancerParts, observers: [observer], onEvent: tell };
}

const LIST_NAMES = ['listen', 'listenPages', 'seeds', 'advertise', 'allowedOrigins', 'allowedHosts'] as const;
type ListName = (typeof LIST_NAMES)[number];
type WithLists = Omit<ServeOptions, ListName> & Partial<Record<ListName, readonly string[]>>;

/** One address may stand for a list of one. */
function withLists(options: ServeOptions): WithLists {
  const lists = LIST_NAMES.flatMap((name) => (typeof options[name] === 'string' ? [[name, [options[name]]]] : []));
  return { ...options, ...Object.fromEntries(lists) } as WithLists;
}

function serverConfig(options: WithLists): ServerConfig {
  checkNoneUnset(options, FOUNDING_OPTIONS);
  checkOptions(options, RULES);
  const nodeNames = Object.keys(CLUSTER_SETTINGS);
  const given = knownOptions('', options, [
    ...EMBEDDED_OPTION_NAMES,
    ...Object.keys(RULES),
    ...OTHER_NAMES,
    ...nodeNames,
  ]);
  const node = Object.fromEntries(Object.entries(given).filter(([name]) => nodeNames.includes(name)));
  const { listen: addresses, listenPages: pages = [], http, allowedHosts } = options;
  const { spiffeMembers, spiffeAdmins, spiffeClients, spiffeReaders } = options;
  const shared = embeddedConfig(
    options,
    SpiffePolicy.ofServer({ spiffeMembers, spiffeAdmins, spiffeClients, spiffeReaders }),
  );
  if (http === undefined && allowedHosts !== undefined) throw invalidConfig('allowedHosts', 'needs the option http');
  if (!Array.isArray(addresses)) throw invalidConfig('listen', 'must be a URL, or a list of URLs');
  check('listenPages', pages, LIST);
  return {
    ...shared,
    node: {
      ...(options.seeds === undefined && { seeds: addresses, founders: 1 }),
      ...node,
      listen: [...addresses, ...pages],
    },
    given: new Set(Object.keys(node)),
    http: http ?? '',
    httpApi: options.httpApi ?? 'off',
    allowedHosts: parseAllowedHosts(allowedHosts ?? []),
    allowedOrigins: options.allowedOrigins ?? [],
    listenPages: pages,
    quotaBytes: options.quotaBytes,
    clientConnectionsMax: options.clientConnectionsMax,
    visitorQuotaBytes: options.visitorQuotaBytes,
    historyBytes: options.historyBytes,
    historyVersions: options.historyVersions,
    rejoinAfterRemoval: options.rejoinAfterRemoval ?? false,
    backups: options.backups === undefined ? undefined : backupSettingsOf(options.backups, shared.dataFolder),
  };
}
