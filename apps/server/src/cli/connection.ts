import { type AdminOptions, FlotillaAdmin, FlotillaClient, type NodeAnswer } from '@flotilla/client';
import { FlotillaError, isFlotillaError } from '@flotilla/errors';
import { CleanupStack, readPemFile, requireCertificates, webSocketOf } from '@flotilla/node/internal';
import { systemRuntime } from '@flotilla/runtime/system';
import { type Command, Option } from 'commander';
import { nothingApplied } from '../errors/report-error.js';
import { endpointsOf } from './endpoints.js';
import { impatiently, noticeOf, PATIENCE_MS } from './patience.js';
import { wholeNumber } from './whole-number.js';

/** Options of every command that speaks to a cluster. */
export interface ConnectionOptions {
  readonly endpoints?: string;
  readonly json?: boolean;
  readonly timeoutMs: number;
  readonly tlsCa?: string;
  readonly tlsCert?: string;
  readonly tlsKey?: string;
  readonly allowPlain?: boolean;
}

/** Adds the options of {@link ConnectionOptions} to a command. */
export function addConnectionOptions(command: Command): Command {
  return command
    .option('--endpoints <a,b,…>', 'addresses of some servers (or FLOTILLA_ENDPOINTS; default: the local cluster)')
    .option('--json', 'print JSON')
    .addOption(
      new Option('--timeout-ms <ms>', 'how long a request may take')
        .argParser(wholeNumber(1, 3_600_000))
        .default(10_000),
    )
    .option('--tls-ca <file>', 'CA that signs the servers (PEM), for wss: and quic: addresses')
    .option('--tls-cert <file>', 'certificate to show to servers (PEM)')
    .option('--tls-key <file>', 'its private key (PEM)')
    .option('--allow-plain', 'allow unencrypted ws: connections to other machines');
}

/** `--timeout-ms`, if given. Without it, a membership change waits while its data moves. */
export function givenTimeout(command: Command): { readonly timeoutMs?: number } {
  const { timeoutMs } = command.opts<ConnectionOptions>();
  return command.getOptionValueSource('timeoutMs') === 'default' ? {} : { timeoutMs };
}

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
  const answers = await withAdmin(options, async (admin) => await admin.statuses());
  if (answers.some(({ reachable }) => reachable)) return answers;
  return await withClient(options, async ({ admin }) => await admin.statuses());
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
    throw invalid('--tls-ca, --tls-cert and --tls-key must be given together');
  }
  const read = async (path: string): Promise<string> =>
    await readPemFile(path).catch((cause: unknown) => {
      throw invalid(`${path} cannot be read: ${(cause as Error).message}`);
    });
  return { ca: await read(tlsCa), cert: await read(tlsCert), key: await read(tlsKey) };
}

function invalid(reason: string): FlotillaError<'InvalidArgument'> {
  return new FlotillaError('InvalidArgument', { message: reason, details: { argument: 'tls', reason } });
}
