import { type AdminOptions, FlotillaAdmin, FlotillaClient, type NodeAnswer } from '@flotilla/client';
import { type FlotillaError, isFlotillaError } from '@flotilla/errors';
import { invalidArgument } from '@flotilla/errors/internal';
import { CleanupStack, printable, readPemFile, requireCertificates, webSocketOf } from '@flotilla/node/internal';
import { systemRuntime } from '@flotilla/runtime/system';
import { nothingApplied } from '../errors/report-error.js';
import type { ConnectionOptions } from './command-options.js';
import { endpointsOf } from './endpoints.js';

/** Connects, works, and closes again, whatever happens. Tells within two seconds what is missing. */
export async function withClient<T>(
  options: ConnectionOptions,
  work: (client: FlotillaClient) => Promise<T>,
): Promise<T> {
  return await withTransports(options, async (how) => {
    // Standard error is for one JSON object then.
    const tell = (notice: string): void => void (options.json === true || process.stderr.write(notice));
    await using client = await connect(how, options.timeoutMs, tell).catch((error: unknown) => {
      throw nothingApplied(error);
    });
    return await impatiently(work(client), () => client.waitingFor, tell);
  });
}

async function connect(how: AdminOptions, timeoutMs: number, tell: (notice: string) => void): Promise<FlotillaClient> {
  if (timeoutMs <= PATIENCE_MS) return await FlotillaClient.connect(how);
  try {
    return await FlotillaClient.connect({ ...how, connectTimeoutMs: PATIENCE_MS });
  } catch (error) {
    if (!isFlotillaError(error, 'Unreachable')) throw error;
    tell(noticeOf(error));
    return await FlotillaClient.connect({ ...how, connectTimeoutMs: timeoutMs - PATIENCE_MS });
  }
}

/** The statuses of all servers; of those endpoints that answer, where they belong to no cluster yet. */
export async function statusesOf(options: ConnectionOptions): Promise<readonly NodeAnswer[]> {
  const timeoutMs = Math.min(options.timeoutMs, PATIENCE_MS);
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

/** As `withClient`, for questions to single servers: none of them has to answer. */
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
  const tls = await readTls(options);
  requireCertificates('endpoints', endpoints, tls);
  await using stack = new CleanupStack();
  const settings = { tls, allowPlain: options.allowPlain === true };
  // QUIC needs certificates, so it is not even loaded without them.
  const transports =
    tls === undefined
      ? [webSocketOf(settings)]
      : (await import('@flotilla/node/internal/transports')).transportsOf(settings);
  for (const transport of transports) stack.use(transport);
  return await work({ endpoints, transports, runtime: systemRuntime, requestTimeoutMs: options.timeoutMs });
}

/** A signal that Ctrl-C and SIGTERM abort, so that waiting commands end cleanly. */
export function interruption(): AbortSignal {
  const controller = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => controller.abort());
  return controller.signal;
}

async function readTls({
  tlsCa,
  tlsCert,
  tlsKey,
}: ConnectionOptions): Promise<{ ca: string; cert: string; key: string } | undefined> {
  if (tlsCa === undefined && tlsCert === undefined && tlsKey === undefined) return undefined;
  if (tlsCa === undefined || tlsCert === undefined || tlsKey === undefined) {
    throw invalidArgument('tls', '--tls-ca, --tls-cert and --tls-key must be given together');
  }
  const read = async (path: string): Promise<string> =>
    await readPemFile(path).catch((cause: unknown) => {
      throw invalidArgument('tls', `${path} cannot be read: ${(cause as Error).message}`);
    });
  return { ca: await read(tlsCa), cert: await read(tlsCert), key: await read(tlsKey) };
}

/** After this long a person wants to know what a command waits for, in ms. */
export const PATIENCE_MS = 1_200;
const LOOK_MS = 200;

/**
 * Waits for work. If it takes long, prints the reason once on standard error and keeps waiting.
 *
 * @param waitingFor Returns what blocks the work, or undefined if nothing does
 */
async function impatiently<T>(
  work: Promise<T>,
  waitingFor: () => FlotillaError | undefined,
  tell: (notice: string) => void,
): Promise<T> {
  const startedAt = performance.now();
  const timer = setInterval(() => {
    const reason = waitingFor();
    if (reason === undefined || performance.now() - startedAt < PATIENCE_MS) return;
    clearInterval(timer);
    tell(noticeOf(reason));
  }, LOOK_MS);
  try {
    return await work;
  } finally {
    clearInterval(timer);
  }
}

/** What a command waits for, in a line. */
function noticeOf(reason: FlotillaError): string {
  return `flotilla: still trying: ${printable(reason.message)}\n`;
}
