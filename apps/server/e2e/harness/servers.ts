import { mkdir, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { ServerStatus } from '../../src/serve/host-status.js';
import { type Answer, answersOk, get } from './http.js';
import { freePorts } from './ports.js';
import { type Ran, type Running, start } from './program.js';
import { commandLine, program, type RuntimeName, runtimeOfServer, serverPermissions } from './runtimes.js';
import { isCaughtUp, isSettled, leaderOf, statusAt, statusesAt } from './status.js';
import { until } from './until.js';

/** Settings as the file of `flotilla serve` has them. */
export type Settings = Readonly<Record<string, unknown>>;

/** One server that a test starts, kills and wipes. */
export class TestServer implements AsyncDisposable {
  readonly name: string;
  readonly folder: string;
  readonly listen: string;
  readonly http: string;
  readonly runtime: RuntimeName;
  /** Flags of Node that come before the program, where it runs on Node. */
  nodeFlags: readonly string[] = [];
  /** The flotilla program that it runs from its next start on. */
  program: string = program;
  #settings: Settings;
  #running: Running | undefined;

  constructor(
    name: string,
    folder: string,
    ports: readonly number[],
    settings: Settings,
    runtime: RuntimeName = runtimeOfServer(0),
  ) {
    this.name = name;
    this.runtime = runtime;
    this.folder = folder;
    // Where it listens on one address of a test's choice, it is reached there, and else by WebSocket.
    const [chosen, ...others] = (settings['listen'] ?? []) as readonly string[];
    const webSocket = `${settings['tlsCa'] === undefined ? 'ws' : 'wss'}://127.0.0.1:${ports[0]}`;
    this.listen = chosen !== undefined && others.length === 0 ? chosen : webSocket;
    this.http = `http://127.0.0.1:${ports[1]}`;
    this.#settings = settings;
  }

  /** The data folder. */
  get data(): string {
    return join(this.folder, 'data');
  }

  /** The process; the last one after its end. */
  get running(): Running {
    if (this.#running === undefined) throw new Error(`${this.name} was never started`);
    return this.#running;
  }

  /** Whether its process lives. */
  get isRunning(): boolean {
    return this.#running?.isRunning ?? false;
  }

  /** Whether its process ended, and not because a test killed it. */
  get endedByItself(): boolean {
    return this.#running !== undefined && !this.#running.isRunning && !this.#running.child.killed;
  }

  /** Starts it with its settings and these; they stay. */
  async start(settings: Settings = {}): Promise<Running> {
    this.#settings = { ...this.#settings, ...settings };
    await mkdir(this.folder, { recursive: true });
    const config = join(this.folder, 'flotilla.json');
    const whole = { nodeName: this.name, listen: [this.listen], http: this.http, dataFolder: this.data };
    const written = { ...whole, ...this.#settings };
    await writeFile(config, JSON.stringify(written));
    const { command, args } = commandLine(this.runtime, this.#permissions(String(written.dataFolder)), this.program);
    const on = { command, args: this.runtime === 'node' ? [...this.nodeFlags, ...args] : args };
    this.#running = start(['serve', '--config', config], { cwd: this.folder, on });
    return this.#running;
  }

  /** All that a server may do on Deno here: no more than docs/deno.md says. */
  #permissions(data: string): string[] {
    const { tlsCa, tlsCert, tlsKey, dataMount, listen = [this.listen] } = this.#settings;
    const files = [tlsCa, tlsCert, tlsKey, dataMount].filter((file) => typeof file === 'string');
    const addresses = listen as readonly string[];
    const quic = addresses.some((address) => address.startsWith('quic:'));
    const hosts = addresses.map((address) => new URL(address).hostname);
    // The data folder is made at the first start, in the folder above it; so is a mount point judged.
    const above = [dirname(data), ...(typeof dataMount === 'string' ? [dirname(dataMount)] : [])];
    const read = [...new Set([this.folder, ...above, ...files])];
    return serverPermissions({ net: [...new Set(['127.0.0.1', ...hosts])], read, write: [data], quic });
  }

  /** As a crash does it. */
  async kill(): Promise<Ran> {
    return await this.running.end('SIGKILL');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.isRunning) await this.kill();
  }

  /** In good order. */
  async stop(): Promise<Ran> {
    return await this.running.end('SIGTERM');
  }

  async status(): Promise<ServerStatus> {
    return await statusAt(this.http);
  }

  /** The answer of one of its HTTP paths. */
  async get(path: string): Promise<Answer> {
    return await get(`${this.http}${path}`);
  }

  async ready(deadlineMs = 60_000): Promise<void> {
    await this.#until('is ready', async () => await answersOk(`${this.http}/readyz`), deadlineMs);
  }

  async logs(text: string): Promise<void> {
    await this.#until(`logs ${text}`, () => this.running.stderr.includes(text));
  }

  /** Fails with the server's log, and at once if the process ends. */
  async #until(what: string, holds: () => Promise<boolean> | boolean, deadlineMs = 60_000): Promise<void> {
    await until(`${this.name} ${what}`, holds, deadlineMs, () => !this.running.isRunning).catch((error: unknown) => {
      throw new Error(`${String(error)}\n${this.running.stderr.slice(-4_000)}`, { cause: error });
    });
  }
}

/** Servers of one cluster, each a process that the test started itself. */
export class Servers implements AsyncDisposable {
  readonly list: TestServer[] = [];
  readonly groups: number;
  readonly #folder: string;
  readonly #settings: Settings;

  private constructor(folder: string, groups: number, settings: Settings) {
    this.#folder = folder;
    this.groups = groups;
    this.#settings = { numGroups: groups, logFormat: 'text', ...settings };
  }

  /** Starts `count` servers at once and waits until every group is whole. */
  static async start(
    folder: string,
    {
      count = 3,
      groups = 8,
      settings = {},
      voters = Math.min(3, count),
      perServer = () => ({}),
      nodeFlags = () => [],
      programs = () => program,
      runtimes = (place) => runtimeOfServer(place - 1),
    }: {
      count?: number;
      groups?: number;
      settings?: Settings;
      voters?: number;
      /** By place from 1 on, and the port that it listens on. */
      perServer?: (place: number, port: number) => Settings;
      /** Flags of Node, by place. */
      nodeFlags?: (place: number) => readonly string[];
      /** The flotilla program that each runs, by place (default: the one of this repository). */
      programs?: (place: number) => string;
      /** What each runs on, by place (default: as the environment says). */
      runtimes?: (place: number) => RuntimeName;
    } = {},
  ): Promise<Servers> {
    const servers = new Servers(folder, groups, settings);
    for (let place = 1; place <= count; place++) {
      const server = await servers.prepare(`node-${place}`, (port) => perServer(place, port), runtimes(place));
      server.nodeFlags = nodeFlags(place);
      server.program = programs(place);
    }
    const seeds = servers.list.map((server) => server.listen);
    try {
      for (const server of servers.list) await server.start({ seeds });
      await servers.settled(voters);
    } catch (error) {
      await servers[Symbol.asyncDispose]();
      throw error;
    }
    return servers;
  }

  /** One more server, not started. */
  async prepare(
    name: string,
    settings: Settings | ((port: number) => Settings) = {},
    runtime: RuntimeName = runtimeOfServer(this.list.length),
  ): Promise<TestServer> {
    const seeds = this.list.map((server) => server.listen);
    const ports = await freePorts(2);
    const server = new TestServer(
      name,
      join(this.#folder, name),
      ports,
      {
        ...this.#settings,
        seeds,
        ...(typeof settings === 'function' ? settings(ports[0] ?? 0) : settings),
      },
      runtime,
    );
    this.list.push(server);
    return server;
  }

  /** Addresses for clients. */
  get endpoints(): string[] {
    return this.list.map((server) => server.listen);
  }

  /** The statuses of those that answer. */
  async statuses(): Promise<ServerStatus[]> {
    return await statusesAt(this.list.map((server) => server.http));
  }

  /** The server at a place, from 1. */
  at(place: number): TestServer {
    const server = this.list[place - 1];
    if (server === undefined) throw new Error(`there is no server ${place}`);
    return server;
  }

  /** The server that leads a group. Waits for the end of an election. */
  async leaderOf(group: number): Promise<TestServer> {
    return await until(`group ${group} has a leader`, async () => {
      const leader = leaderOf(await this.statuses(), group);
      return this.list.find(({ name }) => name === leader?.status.name);
    });
  }

  /** Waits until all running servers are ready and each data group has exactly `voters` voters. */
  async settled(voters = 3, deadlineMs = 60_000): Promise<ServerStatus[]> {
    return await until(
      `every data group has ${voters} voters`,
      async () => {
        this.#checkAlive();
        const statuses = await this.statuses();
        return statuses.length === this.up.length && isSettled(statuses, this.groups, voters) && statuses;
      },
      deadlineMs,
    );
  }

  /** Throws with the log of a server that ended by itself. */
  #checkAlive(): void {
    const dead = this.list.find((server) => server.endedByItself);
    if (dead === undefined) return;
    const { child, stderr } = dead.running;
    throw new Error(`${dead.name} ended with ${child.signalCode ?? child.exitCode}:\n${stderr.slice(-4_000)}`);
  }

  /** Waits until every running server is connected to all the others. */
  async linked(): Promise<void> {
    await until('all servers are linked', async () => {
      this.#checkAlive();
      const statuses = await this.statuses();
      const isLinked = ({ peers }: ServerStatus): boolean =>
        peers.filter(({ connected }) => connected).length >= statuses.length - 1;
      return statuses.length === this.up.length && statuses.every(isLinked);
    });
  }

  /** Waits until every replica has applied all that is committed. */
  async caughtUp(deadlineMs = 60_000): Promise<ServerStatus[]> {
    return await until(
      'every replica has applied all that is committed',
      async () => {
        const statuses = await this.statuses();
        return isCaughtUp(statuses, this.groups) && statuses;
      },
      deadlineMs,
    );
  }

  /** Those that run. */
  get up(): TestServer[] {
    return this.list.filter((server) => server.isRunning);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // Nothing is asked of how they end: a test that cares stops them itself.
    await Promise.all(this.up.map(async (server) => await server.kill()));
    await rm(this.#folder, { recursive: true, force: true, maxRetries: 5 });
  }
}
