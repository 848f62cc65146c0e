import { access, rename, writeFile } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { addressInUse, FlotillaError } from '@flotilla/errors/internal';
import { bindError } from '@flotilla/node/internal';
import type { ServerStatus } from '@flotilla/node/internal/server';
import { makeFolders } from '@flotilla/storage-node/internal';
import { CLUSTER_FILE, type ClusterFile, lastClusterFile, type LocalNode, readClusterFile } from './cluster-file.js';
import { endReason } from './end-reason.js';
import { adoptServer, isAlive, type ServerProcess, startServer } from './server-process.js';

export interface LocalClusterOptions {
  /** All data stays below it. */
  readonly folder: string;
  readonly nodes: number;
  readonly groups: number;
  readonly replicationFactor: number;
  /** First port for peers and clients. */
  readonly basePort: number;
  /** First port for HTTP. */
  readonly httpBasePort: number;
  readonly allowedOrigins: readonly string[];
  /** Path of the flotilla program. */
  readonly program: string;
  /** Prints a notice for the user. */
  readonly say: (line: string) => void;
}

const POLL_MS = 50;
const STOP_MS = 15_000;

/** The server processes of a local cluster. */
export class LocalServers {
  readonly processes: readonly ServerProcess[];
  readonly #folder: string;
  readonly #file: ClusterFile;

  private constructor(processes: readonly ServerProcess[], folder: string, file: ClusterFile) {
    this.processes = processes;
    this.#folder = folder;
    this.#file = file;
  }

  /** Starts the servers that are not running yet, with the data of an earlier start if there is any. */
  static async start(options: LocalClusterOptions): Promise<LocalServers> {
    const { file, running } = await plan(options);
    if (running.size > 0) throwIfSupervised(options.folder, file.supervisor);
    const own = { ...file, supervisor: process.pid };
    await writeClusterFile(options.folder, own);
    const seeds = file.nodes.map((node) => node.listen);
    const processes: ServerProcess[] = [];
    for (const node of file.nodes) {
      const pid = running.get(node.name);
      if (pid === undefined) {
        await writeConfiguration(node, seeds, file, options.allowedOrigins);
        processes.push(startServer(node, options.program));
      } else {
        options.say(`${node.name} is already running (pid ${pid}); taking it over`);
        processes.push(adoptServer(node, pid));
      }
    }
    return new LocalServers(processes, options.folder, own);
  }

  /**
   * Waits until every server is ready, every group has a leader and its full number of voters, and leaders are spread
   * evenly; `progress` receives the number of such groups.
   *
   * @throws if a server exits before that, with the path of its log, or if `signal` aborts
   */
  async ready(signal: AbortSignal, progress: (done: number, total: number) => void): Promise<readonly ServerStatus[]> {
    const nodes = this.processes.length;
    for (;;) {
      signal.throwIfAborted();
      await this.#throwIfExited();
      const states = await Promise.all(this.processes.map((server) => fetchStatus(server.node)));
      const known = states.filter((state) => state !== undefined);
      // Splits and a new replication factor change what the cluster was founded with.
      const [member] = known.filter(({ lifecycle }) => lifecycle === 'ready');
      const groups = [...(member?.groups ?? []), ...(member?.otherGroups ?? [])].map(({ group }) => group);
      const total = Math.max(groups.length, this.#file.groups + 1);
      const settled = settledGroups(known, groups, Math.min(member?.replicationFactor ?? nodes, nodes));
      progress(settled, total);
      const isReady =
        known.length === nodes &&
        known.every((state) => state.lifecycle === 'ready' && !state.groups.some(({ catchingUp }) => catchingUp));
      if (isReady && settled === total && isEven(known)) {
        await writeClusterFile(this.#folder, { ...this.#file, founded: true });
        return known;
      }
      await delay(POLL_MS);
    }
  }

  async #throwIfExited(): Promise<void> {
    for (const server of this.processes) {
      if (server.isRunning()) continue;
      const { code, signal } = await server.ended;
      const reason = endReason(await server.log().catch(() => ''));
      throw new Error(
        `${server.node.name} ended before it was ready (${signal ?? `exit code ${code}`}): ${reason}\n  Its log: ${join(server.node.folder, 'server.log')}`,
      );
    }
  }

  /** Stops all servers, and kills those that do not stop in time. Resolves to the names of the killed ones. */
  async stop(): Promise<readonly string[]> {
    const killed: string[] = [];
    await Promise.all(
      this.processes.map(async (server) => {
        if (!server.isRunning()) return;
        server.kill('SIGTERM');
        const timer = setTimeout(() => {
          killed.push(server.node.name);
          server.kill('SIGKILL');
        }, STOP_MS);
        await server.ended;
        clearTimeout(timer);
      }),
    );
    return killed;
  }
}

/** How many groups, group 0 among them, have exactly one leader and all their voters. */
function settledGroups(states: readonly ServerStatus[], groups: readonly number[], voters: number): number {
  let settled = 0;
  for (const group of groups) {
    const leaders = states.flatMap((state) =>
      state.groups.filter((one) => one.group === group && one.role === 'leader'),
    );
    const found = leaders[0]?.voters.length ?? 0;
    // Group 0 takes more voters where there are more nodes.
    if (leaders.length === 1 && (group === 0 ? found >= voters : found === voters)) settled += 1;
  }
  return settled;
}

/** Leadership of the data groups is even within one among the servers that vote in some. */
function isEven(states: readonly ServerStatus[]): boolean {
  const led = states.flatMap(({ id, groups }) => {
    const own = groups.filter(({ group, voters }) => group !== 0 && voters.includes(id));
    return own.length === 0 ? [] : [own.filter(({ role }) => role === 'leader').length];
  });
  return Math.max(...led) - Math.min(...led) <= 1;
}

/** The `/status` of a server, or undefined while it does not answer. */
export async function fetchStatus(node: Pick<LocalNode, 'http'>): Promise<ServerStatus | undefined> {
  try {
    const response = await fetch(`${node.http}/status`, { signal: AbortSignal.timeout(2_000) });
    return response.ok ? ((await response.json()) as ServerStatus) : undefined;
  } catch {
    // The server is not listening. The caller retries.
    return undefined;
  }
}

async function plan(options: LocalClusterOptions): Promise<{ file: ClusterFile; running: Map<string, number> }> {
  const stored = await readClusterFile(options.folder);
  const running = new Map<string, number>();
  const nodes: LocalNode[] = [];
  const taken = new Set<number>();
  const choosePort = async (before: string | undefined, usual: number, name: string, what: string): Promise<number> => {
    const wanted = before === undefined ? usual : portOf(before);
    const isFree = !taken.has(wanted) && (await isPortFree(wanted));
    const port = isFree ? wanted : await nextFreePort(Math.max(options.basePort, options.httpBasePort) + 100, taken);
    if (port !== wanted) options.say(`port ${wanted} is taken: ${name} uses ${port} for ${what}`);
    taken.add(port);
    return port;
  };
  const { groups, replicationFactor } = stored ?? options;
  if (stored !== undefined) reportDifferences(stored, options);
  const count = stored?.nodes.length ?? options.nodes;
  for (let place = 0; place < count; place++) {
    const before = stored?.nodes[place];
    const name = before?.name ?? `node-${place + 1}`;
    if (before !== undefined) {
      const status = await fetchStatus(before);
      if (status?.dataFolder === join(resolve(before.folder), 'data')) {
        running.set(name, status.pid);
        nodes.push(before);
        taken.add(portOf(before.listen)).add(portOf(before.http));
        continue;
      }
    }
    const folder = resolve(options.folder, name);
    await makeFolders(folder);
    const listen = await choosePort(before?.listen, options.basePort + place, name, 'peers and clients');
    const http = await choosePort(before?.http, options.httpBasePort + place, name, 'HTTP');
    nodes.push({
      name,
      listen: `ws://127.0.0.1:${listen}`,
      http: `http://127.0.0.1:${http}`,
      folder,
      config: join(folder, 'flotilla.json'),
    });
  }
  const founded = stored?.founded === true && (await hasData(nodes));
  return { file: { version: 1, groups, replicationFactor, nodes, founded, supervisor: stored?.supervisor }, running };
}

/** Servers are taken over only from a `flotilla dev` that has exited. Two would stop each other's servers. */
function throwIfSupervised(folder: string, supervisor: number | undefined): void {
  if (supervisor === undefined || supervisor === process.pid || !isAlive(supervisor)) return;
  throw new FlotillaError('StorageLocked', {
    message:
      `the local cluster in ${folder} already runs under another "flotilla dev" (process ${supervisor}). ` +
      'Use it as it is, or start another cluster with --folder',
    details: { path: folder },
  });
}

/** Whether any server has a data folder. If all are gone, the user wants a new cluster. */
async function hasData(nodes: readonly LocalNode[]): Promise<boolean> {
  const found = await Promise.allSettled(nodes.map(({ folder }) => access(join(folder, 'data'))));
  return found.some(({ status }) => status === 'fulfilled');
}

/** Tells the user that an existing cluster keeps its shape, if the flags ask for another. */
function reportDifferences(
  stored: ClusterFile,
  { nodes, groups, replicationFactor, folder, say }: LocalClusterOptions,
): void {
  if (stored.nodes.length === nodes && stored.groups === groups && stored.replicationFactor === replicationFactor)
    return;
  say(
    `the cluster in ${folder} has ${stored.nodes.length} servers, ${stored.groups} data groups and ` +
      `replication factor ${stored.replicationFactor}; starting it as it is`,
  );
}

function portOf(url: string): number {
  return Number(new URL(url).port);
}

async function writeConfiguration(
  node: LocalNode,
  seeds: readonly string[],
  file: ClusterFile,
  allowedOrigins: readonly string[],
): Promise<void> {
  const configuration = {
    nodeName: node.name,
    listen: [node.listen],
    seeds,
    founders: seeds.length,
    http: node.http,
    numGroups: file.groups,
    replicationFactor: file.replicationFactor,
    existingCluster: file.founded ?? false,
    dataFolder: join(node.folder, 'data'),
    httpApi: 'local',
    allowedOrigins,
    logFormat: 'json',
  };
  await writeFile(node.config, `${JSON.stringify(configuration, null, 2)}\n`);
}

/** Checks whether a loopback port is free by listening on it for a moment. */
async function isPortFree(port: number): Promise<boolean> {
  return (await bindError('127.0.0.1', port)) === undefined;
}

/**
 * The wanted port if it is free, else the next free one above it that is not in `taken`.
 *
 * @throws {FlotillaError} AddressInUse when none of the next thousand is free.
 */
async function nextFreePort(wanted: number, taken: ReadonlySet<number>): Promise<number> {
  for (let port = wanted; port < Math.min(wanted + 1000, 65_536); port++) {
    if (!taken.has(port) && (await isPortFree(port))) return port;
  }
  const message = `no free port on 127.0.0.1 at or above ${wanted}; give another one with --base-port`;
  throw addressInUse(`127.0.0.1:${wanted}`, message);
}

/** Writes the file, and remembers the folder as the cluster that was started last. */
async function writeClusterFile(folder: string, file: ClusterFile): Promise<void> {
  await writeAtomically(join(folder, CLUSTER_FILE), `${JSON.stringify(file, null, 2)}\n`);
  // Only a convenience for commands typed in another folder: a read-only home must not stop a start.
  await writeAtomically(lastClusterFile(), `${JSON.stringify({ folder: resolve(folder) })}\n`).catch(() => undefined);
}

async function writeAtomically(path: string, text: string): Promise<void> {
  await makeFolders(dirname(path));
  await writeFile(`${path}.new`, text);
  await rename(`${path}.new`, path);
}
