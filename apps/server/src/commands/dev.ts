import { once } from 'node:events';
import { join, resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { groupsOf, type NodeAnswer } from '@flotilla/client/internal';
import { canonicalOrigin, denoHere, LOCAL_ORIGINS } from '@flotilla/node/internal';
import { clusterHealth, failures, groupList } from '@flotilla/node/internal/health';
import type { ServerStatus } from '@flotilla/node/internal/server';
import { Command } from 'commander';
import { endpointsOf } from '../cli/endpoints.js';
import { wholeNumber } from '../cli/flag-values.js';
import { splitList } from '../config/setting.js';
import { defaultFolder } from '../dev/cluster-file.js';
import { firstSteps, quoted, typedCommand } from '../dev/first-steps.js';
import { fetchStatus, LocalServers } from '../dev/local-cluster.js';
import { replaceLost } from '../dev/replace-lost.js';
import { ExitCode } from '../errors/exit-code.js';
import { ignoreInProject } from '../files/ignore-files.js';
import { errorLine, line } from '../output/print.js';
import { progressBar } from '../output/progress.js';
import { type Cell, groupCell, printTable } from '../output/table.js';

const PROGRAM = fileURLToPath(new URL('../bin/flotilla.js', import.meta.url));
/** How long a server that died is watched for a manual restart. */
const RESTART_WAIT_MS = 60_000;

interface DevOptions {
  readonly folder?: string;
  readonly nodes: number;
  readonly groups: number;
  readonly replicationFactor: number;
  readonly basePort: number;
  readonly httpBasePort: number;
  readonly timeoutS: number;
  readonly allowedOrigins?: string;
}

/** `flotilla dev`: a local cluster of three server processes that stays up until it is interrupted. */
export function devCommand(): Command {
  return new Command('dev')
    .description('start a local cluster of three servers, and keep it up until interrupted')
    .option('--folder <path>', 'folder for all data, kept between starts (default: .flotilla here)')
    .option('--nodes <count>', 'how many servers', wholeNumber(1, 9), 3)
    .option('--groups <count>', 'how many data groups', wholeNumber(1, 1024), 8)
    .option('--replication-factor <count>', 'voters of each data group', wholeNumber(1, 9), 3)
    .option('--base-port <port>', 'first port for peers and clients', wholeNumber(1, 65_535), 7101)
    .option('--http-base-port <port>', 'first port for HTTP', wholeNumber(1, 65_535), 7201)
    .option(
      '--allowed-origins <a,b,…>',
      'origins of pages that may connect besides those of this computer, with all rights (or FLOTILLA_ALLOWED_ORIGINS)',
    )
    .option('--timeout-s <seconds>', 'how long to wait until the cluster is ready', wholeNumber(1, 3_600), 60)
    .action(async (options: DevOptions) => {
      process.exitCode = await dev(options);
    });
}

async function dev(options: DevOptions): Promise<ExitCode> {
  const folder = resolve(options.folder ?? defaultFolder(process.cwd()));
  const otherOrigins = splitList(options.allowedOrigins ?? process.env['FLOTILLA_ALLOWED_ORIGINS'] ?? '').map(
    canonicalOrigin,
  );
  // The servers would prefer the variable to their files.
  delete process.env['FLOTILLA_ALLOWED_ORIGINS'];
  const interrupted = new AbortController();
  const stopped = once(interrupted.signal, 'abort');
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.on(signal, () => interrupted.abort(new Error(`interrupted by ${signal}`)));
  }
  line(`Flotilla: starting a local cluster of ${options.nodes} servers; data in ${folder}`);
  const servers = await LocalServers.start({
    ...options,
    folder,
    allowedOrigins: [...LOCAL_ORIGINS, ...otherOrigins],
    // In both packages, the built form of this module lies in a folder beside `bin`.
    program: PROGRAM,
    say: line,
  });
  // A folder that the user named may hold other files too.
  await ignoreInProject(folder, options.folder === undefined ? '*' : 'node-[1-9]', process.cwd());
  const deadline = AbortSignal.timeout(options.timeoutS * 1_000);
  try {
    const waiting = AbortSignal.any([interrupted.signal, deadline]);
    const ready = async (): Promise<readonly ServerStatus[]> => {
      using bar = progressBar('groups ready');
      return await servers.ready(waiting, bar.at);
    };
    let states = await ready();
    const nodes = servers.processes.map(({ node }) => node);
    const endpoints = nodes.map(({ listen }) => listen);
    if (await replaceLost(endpoints, line)) states = await ready();
    printReady(states, servers);
    const health = clusterHealth(states.map(answerOf));
    // Each server has just said that it has caught up, and its leaders learn that a moment later.
    const problems = health.problems.filter(({ kind }) => kind !== 'replica_behind');
    for (const text of failures({ ...health, problems })) line(text);
    line(
      `Pages may connect from these origins: ${['localhost, 127.0.0.1 and [::1] on any port', ...otherOrigins].join('; ')}`,
    );
    // A command that cannot tell which cluster it would find is given the address.
    const found = await endpointsOf(undefined, process.env, process.cwd()).catch(() => []);
    for (const step of firstSteps(typed(), nodes, found).split('\n')) line(step);
  } catch (error) {
    await servers.stop();
    if (interrupted.signal.aborted) {
      line('stopped before the cluster was ready');
      return ExitCode.interrupted;
    }
    const reason = deadline.aborted
      ? `the cluster was not ready within ${options.timeoutS} s; the logs are ${join(folder, 'node-*', 'server.log')}`
      : (error as Error).message;
    for (const text of `flotilla dev: ${reason}`.split(/\n(?= {2})/)) errorLine(text);
    return ExitCode.unavailable;
  }
  const allGone = watch(servers, interrupted.signal);
  const end = await Promise.race([allGone, stopped]);
  if (end === 'all gone') {
    errorLine('flotilla dev: all servers are gone; their data is kept, start again with the same command');
    return ExitCode.unavailable;
  }
  line('stopping …');
  const killed = await servers.stop();
  line(
    killed.length === 0 ? 'stopped; the data is kept' : `stopped; had to kill ${killed.join(', ')}; the data is kept`,
  );
  return killed.length === 0 ? ExitCode.ok : ExitCode.failure;
}

/** Reports servers that die; resolves when none is left. */
async function watch(servers: LocalServers, stopping: AbortSignal): Promise<'all gone'> {
  await Promise.all(
    servers.processes.map(async (server) => {
      const { code, signal } = await server.ended;
      if (stopping.aborted) return;
      const effect = await effectOfLoss(servers);
      line('');
      line(
        `${server.node.name} (pid ${server.pid}) ${endText(code, signal)}; ${effect}. Its log: ${join(server.node.folder, 'server.log')}`,
      );
      line(`Start it again with:  ${typed()} serve --config ${quoted(server.node.config)}`);
      await whileRestarted(server.node, stopping);
    }),
  );
  return 'all gone';
}

function answerOf(status: ServerStatus): NodeAnswer {
  return { reachable: true, endpoint: status.http, report: { ...status } };
}

/** Counts only the servers that answer, since their peers may not have noticed the loss yet. */
async function effectOfLoss(servers: LocalServers): Promise<string> {
  const states = await Promise.all(servers.processes.map(({ node }) => fetchStatus(node)));
  const answers = states.flatMap((state) => (state === undefined ? [] : answerOf({ ...state, peers: [] })));
  if (answers.length === 0) return 'no server is left';
  const lost = groupsOf(answers).filter(({ voters, liveVoters }) => liveVoters.length <= voters.length / 2);
  return lost.length === 0 ? 'the others go on' : `no majority in ${groupList(lost.map(({ group }) => group))}`;
}

function endText(code: number | null, signal: string | null): string {
  if (signal !== null) return `died by ${signal}`;
  if (code === null) return 'ended for an unknown reason';
  return code === 0 ? 'was stopped' : `died with exit code ${code}`;
}

/** Reports a manual restart of a server that died, and waits for as long as that server runs. */
async function whileRestarted(
  node: { readonly name: string; readonly http: string },
  stopping: AbortSignal,
): Promise<void> {
  const deadline = Date.now() + RESTART_WAIT_MS;
  let seen = false;
  while (!stopping.aborted && (seen || Date.now() < deadline)) {
    const up = (await fetchStatus(node)) !== undefined;
    if (up && !seen) line(`${node.name} is back`);
    if (!up && seen) line(`${node.name} is gone again`);
    seen = up;
    await delay(1_000);
  }
}

function typed(): string {
  return typedCommand({ program: PROGRAM, cwd: process.cwd(), isDeno: denoHere() !== undefined });
}

function printReady(states: readonly ServerStatus[], servers: LocalServers): void {
  const serverRows = servers.processes.map(({ node, pid }) => {
    const state = states.find(({ http }) => http === node.http);
    return [node.name, state?.id ?? '-', pid, node.listen, node.http];
  });
  const nameOf = new Map(states.map(({ id, name }) => [id, name]));
  const groupRows = new Map<number, Cell[]>();
  for (const { name, groups } of states) {
    for (const { group, term, vshardCount, voters } of groups.filter(({ role }) => role === 'leader')) {
      const names = voters.map((id) => nameOf.get(id) ?? String(id)).join(' ');
      groupRows.set(group, [groupCell(group), name, term, vshardCount, names]);
    }
  }
  const ascending = [...groupRows].sort(([a], [b]) => a - b).map(([, row]) => row);
  line('');
  printTable(['SERVER', 'ID', 'PID', 'PEERS AND CLIENTS', 'HTTP'], serverRows);
  line('');
  printTable(['GROUP', 'LEADER', 'TERM', 'VSHARDS', 'VOTERS'], ascending);
  line('');
}
