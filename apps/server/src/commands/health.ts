import type { FlotillaAdmin, NodeReport } from '@flotilla/client/internal';
import { toFlotillaError, unreachable } from '@flotilla/errors/internal';
import { isMissingPermission, parseHttpAddress, printable } from '@flotilla/node/internal';
import type { Command } from 'commander';
import { clusterCommand, type ConnectionOptions } from '../cli/command-options.js';
import { withAdmin } from '../cli/connection.js';
import { findLocalCluster } from '../dev/cluster-file.js';
import { ExitCode } from '../errors/exit-code.js';
import { clusterHealth, type ClusterHealth, failures } from '@flotilla/node/internal/health';
import type { ServerStatus } from '@flotilla/node/internal/server';
import { json, line, toned } from '../output/print.js';

interface HealthOptions extends ConnectionOptions {
  readonly http?: string;
  readonly strict?: boolean;
}

/** The health of one server. */
interface ServerHealth {
  readonly server: string;
  readonly healthy: boolean;
  readonly detail: string;
}

interface Findings {
  readonly servers: readonly ServerHealth[];
  /** Undefined if `/status` does not report it. */
  readonly cluster: ClusterHealth | undefined;
}

/** `flotilla health`: whether servers and their cluster serve, by the exit code, for probes and scripts. */
export function healthCommand(): Command {
  return clusterCommand(
    'health',
    'check that each named server is ready and that the cluster serves all keys: exit code 0 or 4',
  )
    .option(
      '--http <url>',
      'check only one server, at its HTTP address; needs no certificate (default where no endpoint is known: this computer)',
    )
    .option('--strict', 'exit with 4 also if the cluster is degraded, as when a server is down or has not caught up')
    .action(async (options: HealthOptions) => {
      const { timeoutMs, strict = false } = options;
      const http = options.http ?? (await serverOfThisMachine(options));
      const { servers, cluster } =
        http === undefined
          ? await withAdmin(options, async (admin, endpoints) => await askEndpoints(admin, endpoints, options))
          : await askOverHttp(http, timeoutMs);
      // A probe of one server must not fail because of another.
      const isGoodEnough = strict
        ? cluster?.state === 'healthy'
        : http !== undefined || cluster?.state !== 'unavailable';
      const healthy = isGoodEnough && servers.every((one) => one.healthy);
      if (options.json === true) json({ healthy, servers, cluster: cluster ?? null });
      else print({ servers, cluster });
      if (!healthy) process.exitCode = ExitCode.unavailable;
    });
}

function print({ servers, cluster }: Findings): void {
  const reasons = cluster === undefined ? [] : failures(cluster);
  const good = toned(reasons.length === 0 ? 'healthy' : 'up', 'good');
  for (const { server, healthy, detail } of servers) {
    process.stdout.write(`${printable(server)}  ${healthy ? good : toned('unhealthy', 'bad')}: ${printable(detail)}\n`);
  }
  for (const reason of reasons) line(`cluster ${reason}`);
}

async function askEndpoints(
  admin: FlotillaAdmin,
  endpoints: readonly string[],
  { timeoutMs }: HealthOptions,
): Promise<Findings> {
  const servers = await Promise.all(endpoints.map((endpoint) => healthAt(admin, endpoint, timeoutMs)));
  let answers = await admin.statuses();
  // A slow cluster is not a failed one: if the short wait for all nodes finds it unavailable, wait the whole time.
  if (clusterHealth(answers).state === 'unavailable' && servers.every(({ healthy }) => healthy)) {
    answers = await admin.statuses({ timeoutMs });
  }
  return { servers, cluster: clusterHealth(answers) };
}

async function askOverHttp(address: string, timeoutMs: number): Promise<Findings> {
  const { href } = parseHttpAddress(address);
  const signal = AbortSignal.timeout(timeoutMs);
  const [server, status] = await Promise.all([
    healthOverHttp(address, new URL('/readyz?verbose', href), signal),
    fetch(new URL('/status', href), { signal })
      .then(async (response) => (await response.json()) as Partial<ServerStatus>)
      // /readyz reports the reason.
      .catch(() => undefined),
  ]);
  return { servers: [server], cluster: status?.health };
}

/**
 * If no endpoint is known, as in the container of a server, the check is for the local server. Its HTTP address is in
 * its settings.
 */
async function serverOfThisMachine({ endpoints }: HealthOptions): Promise<string | undefined> {
  if (endpoints !== undefined || process.env['FLOTILLA_ENDPOINTS'] !== undefined) return undefined;
  if ((await findLocalCluster(process.cwd())) !== undefined) return undefined;
  return process.env['FLOTILLA_HTTP'] ?? 'http://127.0.0.1:7201';
}

async function healthAt(admin: FlotillaAdmin, server: string, timeoutMs: number): Promise<ServerHealth> {
  try {
    const problem = problemOf(await admin.nodeStatus(server, { timeoutMs }));
    return { server, healthy: problem === undefined, detail: problem ?? 'ready, and all its groups have a leader' };
  } catch (error) {
    if (isMissingPermission(error)) throw error;
    return { server, healthy: false, detail: toFlotillaError(error).message };
  }
}

/** The problem that `/readyz` would report; undefined if there is none. */
function problemOf({ lifecycle, lifecycleDetail, storageProblem, groups }: NodeReport): string | undefined {
  if (lifecycle !== 'ready') return `${lifecycle} ${lifecycleDetail}`.trim();
  if (typeof storageProblem === 'string') return storageProblem;
  const list = (some: typeof groups): string => some.map(({ group }) => group).join(', ');
  const stopped = groups.filter((group) => group.stopped !== null);
  if (stopped.length > 0) return `stopped by an error: group ${list(stopped)}`;
  const leaderless = groups.filter((group) => group.leader === 0);
  if (leaderless.length > 0) return `no leader is known for group ${list(leaderless)}`;
  const behind = groups.filter((group) => group.catchingUp === true);
  return behind.length === 0 ? undefined : `catching up: group ${list(behind)}`;
}

async function healthOverHttp(address: string, url: URL, signal: AbortSignal): Promise<ServerHealth> {
  try {
    const response = await fetch(url, { signal });
    const lines = (await response.text()).trimEnd().split('\n');
    const failed = lines.filter((check) => check.startsWith('[-] ')).map((check) => check.slice('[-] '.length));
    if (failed.length === 0) failed.push(`HTTP ${response.status}: ${lines[0]}`);
    return { server: address, healthy: response.ok, detail: response.ok ? 'ready' : failed.join('; ') };
  } catch (cause) {
    if (isMissingPermission(cause)) throw cause;
    const { message } = unreachable(address, `${address} does not answer: ${reasonOf(cause)}`);
    return { server: address, healthy: false, detail: message };
  }
}

/** `fetch` puts the real error into `cause`. */
function reasonOf(error: unknown): string {
  const { cause, message } = error as Error;
  return cause instanceof Error && cause.message !== '' ? cause.message : message;
}
