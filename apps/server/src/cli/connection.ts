import {
  type AdminOptions,
  FlotillaAdmin,
  FlotillaClient,
  inScope,
  type Keyspace,
  type NodeAnswer,
} from '@flotilla/client/internal';
import { type FlotillaError, isFlotillaError } from '@flotilla/errors';
import {
  bundleTransport,
  isQuicAddress,
  printable,
  requireCertificates,
  svidTransport,
  webSocketTransportOf,
} from '@flotilla/node/internal';
import { systemRuntime } from '@flotilla/runtime/system';
import { nothingApplied } from '../errors/report-error.js';
import type { ConnectionOptions, KeyspaceOptions } from './command-options.js';
import { type Credentials, expectedServers, readCredentials } from './credentials.js';
import { endpointsOf } from './endpoints.js';

/**
 * Runs `work` with a connected client, and always closes it. A slow request prints why it waits. Work with retries of
 * its own passes its reason to `waitsFor`.
 */
export async function withClient<T>(
  options: ConnectionOptions,
  work: (client: FlotillaClient, waitsFor: (reason: FlotillaError | undefined) => void) => Promise<T>,
): Promise<T> {
  return await withTransports(options, async (how) => {
    // With --json, standard error carries only the error object.
    const notify = (notice: string): void => {
      if (options.json !== true) process.stderr.write(notice);
    };
    await using client = await connect(how, options.timeoutMs, notify).catch((error: unknown) => {
      throw nothingApplied(error);
    });
    let ownReason: FlotillaError | undefined;
    const working = work(client, (reason) => (ownReason = reason));
    return await withWaitNotice(working, () => ownReason ?? client.waitingFor, notify);
  });
}

/** Like `withClient`, with the keyspace that `--keyspace` names. */
export async function withKeyspace<T>(
  options: KeyspaceOptions,
  work: (keyspace: Keyspace, client: FlotillaClient) => Promise<T>,
): Promise<T> {
  return await withClient(options, (client) =>
    work(options.keyspace === 0 ? client : inScope(client, { keyspace: options.keyspace }), client),
  );
}

async function connect(
  how: AdminOptions,
  timeoutMs: number,
  notify: (notice: string) => void,
): Promise<FlotillaClient> {
  if (timeoutMs <= SHORT_WAIT_MS) return await FlotillaClient.connect(how);
  try {
    return await FlotillaClient.connect({ ...how, connectTimeoutMs: SHORT_WAIT_MS });
  } catch (error) {
    if (!isFlotillaError(error, 'Unreachable')) throw error;
    notify(noticeOf(error));
    return await FlotillaClient.connect({ ...how, connectTimeoutMs: timeoutMs - SHORT_WAIT_MS });
  }
}

/** The statuses of all servers. Before a cluster is founded, only those of the endpoints. */
export async function statusesOf(options: ConnectionOptions): Promise<readonly NodeAnswer[]> {
  const timeoutMs = Math.min(options.timeoutMs, SHORT_WAIT_MS);
  try {
    return await withTransports(options, async (how) => {
      await using client = await FlotillaClient.connect({ ...how, connectTimeoutMs: timeoutMs });
      return await client.admin.statuses();
    });
  } catch (error) {
    if (!isFlotillaError(error, 'Unreachable')) throw error;
  }
  const answers = await withAdmin(options, (admin) => admin.statuses());
  if (answers.some(({ reachable }) => reachable)) return answers;
  return await withClient(options, ({ admin }) => admin.statuses());
}

/** Like `withClient`, for requests to single servers. It also works if none is reachable. */
export async function withAdmin<T>(
  options: ConnectionOptions,
  work: (admin: FlotillaAdmin, endpoints: readonly string[]) => Promise<T>,
): Promise<T> {
  return await withTransports(options, async (how) => {
    await using admin = FlotillaAdmin.open(how);
    return await work(admin, how.endpoints);
  });
}

async function withTransports<T>(options: ConnectionOptions, work: (how: AdminOptions) => Promise<T>): Promise<T> {
  const endpoints = await endpointsOf(options.endpoints, process.env, process.cwd());
  const credentials = await readCredentials(options, process.env);
  const { token } = credentials;
  await using stack = new AsyncDisposableStack();
  const transports = await newTransports(options, endpoints, credentials);
  for (const transport of transports) stack.use(transport);
  return await work({
    endpoints,
    transports,
    runtime: systemRuntime,
    requestTimeoutMs: options.timeoutMs,
    ...(token === undefined ? {} : { token }),
  });
}

async function newTransports(
  options: ConnectionOptions,
  endpoints: readonly string[],
  { token, tls, authority }: Credentials,
): Promise<AdminOptions['transports']> {
  const spiffe = expectedServers(options, process.env);
  if (spiffe !== undefined) {
    spiffe.requireWss('endpoints', endpoints);
    if (tls === undefined) return [bundleTransport(spiffe, authority)];
    return [await svidTransport(spiffe, async () => (await readCredentials(options, process.env)).tls ?? tls)];
  }
  const overQuic = endpoints.filter(isQuicAddress);
  // With a token, `wt:` needs only the authority.
  const needingOwn = overQuic.filter((address) => authority === undefined || !/^wt:/i.test(address));
  requireCertificates('endpoints', token === undefined ? endpoints : needingOwn, tls);
  const settings = { tls, allowPlain: options.allowPlain === true, ...(authority !== undefined && { authority }) };
  // QUIC needs certificates, so it is not even loaded without them.
  if (tls === undefined && overQuic.length === 0) return [webSocketTransportOf(settings)];
  return (await import('@flotilla/node/internal/transports')).transportsOf(settings);
}

/** A signal that Ctrl-C and SIGTERM abort, so that waiting commands end cleanly. */
export function interruption(): AbortSignal {
  const controller = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => controller.abort());
  return controller.signal;
}

/** A command that waits longer than this prints the reason (ms). */
export const SHORT_WAIT_MS = 1_200;
const POLL_MS = 200;

/**
 * Waits for work. If it takes long, prints the reason once on standard error and keeps waiting.
 *
 * @param waitingFor Returns what blocks the work, or undefined if nothing does
 */
async function withWaitNotice<T>(
  work: Promise<T>,
  waitingFor: () => FlotillaError | undefined,
  notify: (notice: string) => void,
): Promise<T> {
  const startedAt = performance.now();
  const timer = setInterval(() => {
    const reason = waitingFor();
    if (reason === undefined || performance.now() - startedAt < SHORT_WAIT_MS) return;
    clearInterval(timer);
    notify(noticeOf(reason));
  }, POLL_MS);
  try {
    return await work;
  } finally {
    clearInterval(timer);
  }
}

/** The line that says why a command waits. */
function noticeOf(reason: FlotillaError): string {
  return `flotilla: still trying: ${printable(reason.message)}\n`;
}
