import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { FlotillaClient } from '@flotilla/client';
import { systemRuntime } from '@flotilla/runtime/system';
import { webSocketTransport } from '@flotilla/transport-ws';
import { freePorts } from './free-ports.js';
import type { Probe } from './probe.js';
import { Remote } from './remote.js';
import { until } from './until.js';

const SERVERS = 3;
const PROGRAM = fileURLToPath(new URL('../../server/bin/flotilla.js', import.meta.url));
const PROBE = new URL('./processes/probe.js', import.meta.url).href;

/** Three processes of `flotilla serve` with a temporary folder. */
export class LocalServers implements AsyncDisposable {
  /** Addresses for clients. */
  readonly endpoints: readonly string[];
  /** In the order of `endpoints`. */
  readonly processes: Remote<Probe>[] = [];
  readonly #http: readonly string[];
  readonly #folder: string;
  readonly #command: readonly string[];

  private constructor(folder: string, ports: readonly number[], command: readonly string[]) {
    this.#folder = folder;
    this.#command = command;
    this.endpoints = ports.slice(0, SERVERS).map((port) => `ws://127.0.0.1:${port}`);
    this.#http = ports.slice(SERVERS).map((port) => `http://127.0.0.1:${port}`);
  }

  /** Starts the servers, with the default settings apart from `flags`, and waits until they have settled. */
  static async start(flags: readonly string[] = [], program: string = PROGRAM): Promise<LocalServers> {
    const folder = await mkdtemp(join(tmpdir(), 'flotilla-bench-'));
    const servers = new LocalServers(folder, await freePorts(2 * SERVERS), [program, 'serve', ...flags]);
    try {
      await Promise.all(servers.endpoints.map((_, at) => servers.startServer(at)));
      await servers.#settled();
      return servers;
    } catch (error) {
      await servers[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** Starts a server that is not running, and waits until it is ready. */
  async startServer(at: number): Promise<void> {
    const flags = [
      `--listen=${this.endpoints[at]}`,
      `--http=${this.#http[at]}`,
      `--seeds=${this.endpoints.join()}`,
      `--data-folder=${join(this.#folder, String(at))}`,
      '--log-level=error',
    ];
    this.processes[at] = new Remote(['--import', PROBE, ...this.#command, ...flags]);
    await until('a server is ready', async () => {
      const answer = await fetch(`${this.#http[at]}/readyz`).catch(() => undefined);
      return answer?.ok === true;
    });
  }

  async #settled(): Promise<void> {
    await using client = await this.connect();
    await until('all groups have three voters and the leaders are spread', async () => {
      const groups = await client.admin.groups();
      if (!groups.every(({ voters, leader }) => voters.length === SERVERS && leader !== undefined)) return false;
      const led = groups[0]?.voters.map((node) => groups.slice(1).filter(({ leader }) => leader === node).length);
      return led !== undefined && Math.max(...led) - Math.min(...led) <= 1;
    });
  }

  connect(): Promise<FlotillaClient> {
    const transports = [webSocketTransport({ runtime: systemRuntime })];
    return FlotillaClient.connect({ endpoints: this.endpoints, transports, closeTransports: true });
  }

  /** The position of the server that leads a group, or -1. */
  async leaderOf(group: number, { admin }: FlotillaClient): Promise<number> {
    const reports = await Promise.all(this.endpoints.map((endpoint) => admin.nodeStatus(endpoint)));
    return reports.findIndex(({ id, groups }) => groups.some((each) => each.group === group && each.leader === id));
  }

  /** Total CPU time of all servers, in seconds. */
  async cpuSeconds(): Promise<number> {
    const seconds = await Promise.all(this.processes.map((server) => server.call('cpuSeconds')));
    return seconds.reduce((sum, each) => sum + each);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.processes.map((server) => server.end('SIGKILL')));
    await rm(this.#folder, { recursive: true, force: true });
  }
}
