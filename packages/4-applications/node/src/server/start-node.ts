import { type FlotillaClient, lendClient, type LentClient } from '@flotilla/client/internal';
import type { ClusterNode, MetricFamily, Readiness } from '@flotilla/cluster';
import { type FlotillaError, toFlotillaError } from '@flotilla/errors/internal';
import { groupsWithSessions, internalsOf } from '@flotilla/kv/internal/endpoint';
import { isLoopbackUrl, parseHttpAddress } from '../http/http-address.js';
import { PublicHttp } from '../http/public-http.js';
import type { ServerLifecycle, StopSteps } from '../lifecycle/server-lifecycle.js';
import { MemberFiles } from '../tenants/member-files.js';
import { VERSION } from '../version.js';
import { followMembers, notesOf, withNotedSeeds } from './grown-cluster.js';
import { openNode, type OpenNode, type ProgramParts } from './open-node.js';
import { readinessChecks, servingChecks } from './readiness.js';
import { builtInAddresses, type ServerConfig, validateConfig } from './server-config.js';
import { checkOwnSeeds, warnOfIgnoredSettings, warnWhileEmpty } from './startup-checks.js';

/** Options for `startNode`. */
export interface StartOptions extends ProgramParts {
  /** Additional metrics for `/metrics`. */
  readonly metrics?: () => readonly MetricFamily[];
}

/** A running server. */
export interface StartedNode {
  readonly open: OpenNode;
  readonly lifecycle: ServerLifecycle;
  /** Resolves to the client for the program around the server, once the node is ready. */
  client(signal?: AbortSignal): Promise<FlotillaClient>;
  readiness(): Readiness;
  /** Resolves to the error if the node fails. */
  readonly failed: Promise<FlotillaError>;
  /** Finishes running calls and requests, hands over leadership, then closes everything. Idempotent. */
  stop(): Promise<void>;
}

/**
 * Starts a server: HTTP first, so that health checks are answered whatever the rest waits for; then data folder,
 * transports, node and key-value endpoint. What was opened is closed again when a later step fails.
 *
 * @throws {FlotillaError} StorageLocked, StorageCorrupt, StorageFailed, StorageFull, InvalidConfig, AddressInUse,
 * IncompatibleVersion
 */
export async function startNode(
  config: ServerConfig,
  lifecycle: ServerLifecycle,
  options: StartOptions,
): Promise<StartedNode> {
  const { metrics, groups = groupsWithSessions(), ...parts } = options;
  const { logger, calls } = lifecycle;
  const startedAt = lifecycle.runtime.now();
  if (config.http !== '') parseHttpAddress(config.http);
  validateConfig(config);
  const progress: { open?: OpenNode } = {};
  const readiness = (): Readiness => lifecycle.readiness(() => progress.open && readinessChecks(progress.open));
  await using stack = new AsyncDisposableStack();
  // A server without the API loads none of its libraries.
  const apiModule = config.httpApi === 'off' ? undefined : await import('../http/api-listener.js');
  const opened = Promise.withResolvers<OpenNode>();
  const api = apiModule && new apiModule.ApiListener(config, logger, opened.promise);
  const pageHttp = new PublicHttp(
    api,
    () => lifecycle.readiness(() => progress.open && servingChecks(progress.open)).ready,
  );
  let http = '';
  if (config.http !== '') {
    const tokens = api === undefined ? '' : '; without a TLS proxy, tokens can be read on the way';
    const note = `anybody who can reach it can read status and metrics${tokens}`;
    if (!isLoopbackUrl(config.http)) logger.warn('http.not_loopback', { address: config.http, note });
    // A program without HTTP loads neither the metrics library nor the console.
    const { startNodeHttp } = await import('../http/node-http.js');
    const server = { open: () => progress.open, readiness };
    const endpoint = await lifecycle.retry(() => startNodeHttp(config, server, logger, metrics, api));
    stack.defer(() => endpoint.close());
    http = endpoint.address;
  }
  const notes = stack.use(await notesOf(config));
  const withNoted = withNotedSeeds(config, notes?.others);
  const files = new MemberFiles(config.dataFolder, groups, parts.databases);
  const open = stack.use(
    await lifecycle.retry(() => openNode(withNoted, { ...parts, groups, files, lifecycle, startedAt, http, pageHttp })),
  );
  progress.open = open;
  opened.resolve(open);
  const { node, gateway } = open;
  if (node.nodeId === 0 && config.node.founders === undefined)
    await checkOwnSeeds(builtInAddresses(config, config.node.seeds), [...node.listening, ...node.addresses]);
  const { dataFolder } = config;
  logger.info('server.started', { version: VERSION, pid: process.pid, listen: node.listening, http, dataFolder });
  warnOfIgnoredSettings(config, node, logger);
  if (notes !== undefined) stack.use(followMembers(node, notes));
  stack.use(warnWhileEmpty(node, withNoted === config ? undefined : notes, lifecycle));
  const kept = stack.move();
  let lent: LentClient | undefined;
  const client = async (signal?: AbortSignal): Promise<FlotillaClient> => {
    await node.whenReady(signal);
    const own = await gateway.client(signal && { signal });
    calls.checkOpen();
    return (lent ??= lendClient(own, calls)).client;
  };
  const steps: StopSteps = {
    canServe: () => node.nodeId !== 0 && node.lifecycle.phase !== 'failed',
    drain: (graceEnded) => {
      // Calls that still wait for the node to become ready have sent nothing, so they are refused.
      const giveUp = node.lifecycle.phase === 'ready' ? undefined : gateway.stop();
      return Promise.all([giveUp, api?.stop(), open.backups?.[Symbol.asyncDispose](), parts.drain?.(graceEnded)]);
    },
    handOver: async () => {
      await lent?.takeBack();
      await parts.beforeHandOver?.();
      return await node.handOver();
    },
    answerOthers: (graceEnded) => internalsOf(open.endpoint).drain(graceEnded),
    close: () => kept[Symbol.asyncDispose](),
  };
  return { open, lifecycle, client, readiness, failed: failureOf(node), stop: () => lifecycle.stop(steps) };
}

function failureOf(node: ClusterNode): Promise<FlotillaError> {
  return new Promise((resolve) => {
    const check = (): void => {
      // The lifecycle keeps the error itself for those who wait for readiness.
      if (node.lifecycle.phase === 'failed')
        node.whenReady().catch((error: unknown) => resolve(toFlotillaError(error)));
    };
    node.watchLifecycle(check);
    check();
  });
}
