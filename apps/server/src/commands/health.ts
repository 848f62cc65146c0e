import type { FlotillaAdmin, NodeReport } from '@flotilla/client';
import { FlotillaError, toFlotillaError } from '@flotilla/errors';
import { Command } from 'commander';
import { addConnectionOptions, type ConnectionOptions, withAdmin } from '../cli/connection.js';
import { isMissingPermission } from '../deno/not-permitted.js';
import { findLocalCluster } from '../dev/cluster-file.js';
import { ExitCode } from '../errors/exit-code.js';
import { parseHttpAddress } from '../http/http-address.js';
import { toned } from '../output/colour.js';
import { json } from '../output/print.js';
import { printable } from '../output/printable.js';

interface HealthOptions extends ConnectionOptions {
  readonly http?: string;
}

/** The health of one server. */
interface ServerHealth {
  readonly server: string;
  readonly healthy: boolean;
  readonly detail: string;
}

/** `flotilla health`: whether servers serve, by the exit code, for probes and scripts. */
export function healthCommand(): Command {
  return addConnectionOptions(new Command('health'))
    .description('check whether each named server is ready and knows a leader of all its groups: exit code 0 or 4')
    .option(
      '--http <url>',
      'ask one server at its HTTP address; needs no certificate (default where no endpoint is known: this machine)',
    )
    .action(async (options: HealthOptions) => {
      const http = options.http ?? (await serverOfThisMachine(options));
      const found =
        http === undefined
          ? await withAdmin(options, async (admin, endpoints) =>
              Promise.all(endpoints.map((endpoint) => healthAt(admin, endpoint, options.timeoutMs))),
            )
          : [await healthOverHttp(http, options.timeoutMs)];
      const healthy = found.every((one) => one.healthy);
      if (options.json === true) json({ healthy, servers: found });
      else {
        for (const one of found) {
          process.stdout.write(
            `${printable(one.server)}  ${one.healthy ? toned('healthy', 'good') : toned('unhealthy', 'bad')}: ${printable(one.detail)}\n`,
          );
        }
      }
      if (!healthy) process.exitCode = ExitCode.unavailable;
    });
}

/**
 * Where no endpoint is known, as in the container of a server, that server is meant; its HTTP address is in its
 * settings.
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

/** What `/readyz` would say; undefined where all is well. */
function problemOf({ lifecycle, lifecycleDetail, groups }: NodeReport): string | undefined {
  if (lifecycle !== 'ready') return `${lifecycle} ${lifecycleDetail}`.trim();
  const list = (some: typeof groups): string => some.map(({ group }) => group).join(', ');
  const stopped = groups.filter((group) => group.stopped !== null);
  if (stopped.length > 0) return `stopped by an error: group ${list(stopped)}`;
  const leaderless = groups.filter((group) => group.leader === 0);
  return leaderless.length === 0 ? undefined : `no leader is known for group ${list(leaderless)}`;
}

async function healthOverHttp(address: string, timeoutMs: number): Promise<ServerHealth> {
  const { href } = parseHttpAddress(address);
  try {
    const response = await fetch(new URL('/readyz?verbose', href), { signal: AbortSignal.timeout(timeoutMs) });
    const checks = (await response.text()).trimEnd().split('\n').slice(0, -1);
    const failed = checks.filter((check) => !check.startsWith('[+]')).map((check) => check.replace(/^\[-\] /, ''));
    return { server: address, healthy: response.ok, detail: response.ok ? 'ready' : failed.join('; ') };
  } catch (cause) {
    if (isMissingPermission(cause)) throw cause;
    const { message } = new FlotillaError('Unreachable', {
      message: `${address} does not answer: ${reasonOf(cause)}`,
      details: { address },
    });
    return { server: address, healthy: false, detail: message };
  }
}

/** `fetch` wraps what happened. */
function reasonOf(error: unknown): string {
  const { cause, message } = error as Error;
  return cause instanceof Error && cause.message !== '' ? cause.message : message;
}
