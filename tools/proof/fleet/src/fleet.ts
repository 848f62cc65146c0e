import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { freePorts } from './ports.js';
import { type RuntimeName, runtimeOfServer } from './runtimes.js';
import { Server, type ServerOptions, type Settings } from './server.js';
import { leaderOf, type ServerStatus, statusesAt, whyBehind, whyUnsettled } from './status.js';
import { until } from './wait.js';

/** Options for `Fleet.start`. All but `count` and `voters` also apply to servers that are added later. */
export interface FleetOptions extends Pick<ServerOptions, 'program' | 'nodeFlags' | 'ipc'> {
  /** Number of servers. Default: 3. */
  readonly count?: number;
  /** Number of data groups. Default: 8. */
  readonly groups?: number | undefined;
  /** Number of voters per data group to wait for. Default: 3, or `count` if that is smaller. */
  readonly voters?: number;
  /** The runtimes of the servers in their order, repeated as needed. Default: `FLOTILLA_E2E_RUNTIMES`. */
  readonly runtimes?: readonly RuntimeName[];
  readonly settings?: Settings;
  /** More settings for one of the first servers, by its number (from 1) and its port. */
  readonly perServer?: (number: number, port: number) => Settings;
}

/** The servers of one cluster, whether they are running or not. */
export class Servers<S extends Server = Server> implements AsyncDisposable {
  readonly list: S[];
  /** Number of data groups. */
  groups: number;

  constructor(list: S[], groups: number) {
    this.list = list;
    this.groups = groups;
  }

  /** The servers that have a process, paused or not. */
  get up(): S[] {
    return this.list.filter((server) => server.isRunning);
  }

  /** Addresses for clients. */
  get endpoints(): string[] {
    return this.list.map((server) => server.listen);
  }

  /** The server with a number, from 1. */
  at(number: number): S {
    const server = this.list[number - 1];
    if (server === undefined) throw new Error(`there is no server ${number}`);
    return server;
  }

  /** The server that reported a status. */
  serverOf({ name }: ServerStatus): S {
    return this.at(this.list.findIndex((server) => server.name === name) + 1);
  }

  /** The statuses of the servers that answer. */
  async statuses(): Promise<ServerStatus[]> {
    return await statusesAt(this.up.filter(({ isPaused }) => !isPaused).map(({ http }) => http));
  }

  /** Waits until a group has a leader, and returns it. */
  async leaderOf(group: number): Promise<S> {
    const leader = await until(`group ${group} has a leader`, async () => leaderOf(await this.statuses(), group));
    return this.serverOf(leader.status);
  }

  /** Waits until all running servers are ready and each data group has exactly `voters` voters. */
  async settled(voters = 3, timeoutMs?: number): Promise<ServerStatus[]> {
    const check = (statuses: ServerStatus[]): string | undefined => whyUnsettled(statuses, this.groups, voters);
    return await this.until(`every data group has ${voters} voters`, check, timeoutMs);
  }

  /** Waits until every running server is connected to all the others. */
  async linked(): Promise<void> {
    await this.until('all servers are connected', (statuses) => {
      const cutOff = statuses.find(({ peers }) => peers.filter((peer) => peer.connected).length < statuses.length - 1);
      return cutOff && `${cutOff.name} is not connected to all the others`;
    });
  }

  /** Waits until every voter has applied all committed entries. */
  async caughtUp(timeoutMs?: number): Promise<ServerStatus[]> {
    return await this.until('all replicas have caught up', (statuses) => whyBehind(statuses, this.groups), timeoutMs);
  }

  /**
   * Waits until all running servers answer and `whyNot` returns undefined for their statuses. Fails as soon as a server
   * has crashed.
   */
  async until(
    what: string,
    whyNot: (statuses: ServerStatus[]) => string | undefined,
    timeoutMs?: number,
  ): Promise<ServerStatus[]> {
    let reason: string | undefined;
    const check = async (): Promise<ServerStatus[] | false> => {
      const statuses = await this.statuses();
      const { length } = this.up;
      const silence = statuses.length === length ? undefined : `${statuses.length} of ${length} servers answer`;
      reason = this.describeCrash() ?? silence ?? whyNot(statuses);
      return reason === undefined && statuses;
    };
    const isHopeless = (): boolean => this.describeCrash() !== undefined;
    return await until(what, check, { timeoutMs, isHopeless, explain: () => reason ?? '' });
  }

  /** Describes a server that exited although it should not have, if there is one. */
  protected describeCrash(): string | undefined {
    const crashed = this.list.find((server) => server.exitedByItself);
    if (crashed === undefined) return undefined;
    const { child, lastOutput } = crashed.process;
    return `${crashed.name} exited with ${child.signalCode ?? child.exitCode}:\n${lastOutput}`;
  }

  /** Kills all servers. */
  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.list.map(async (server) => await server.kill()));
  }
}

/** A cluster on free ports, with one subfolder per server. Disposal kills the servers and deletes the folder. */
export class Fleet extends Servers {
  readonly #folder: string;
  readonly #options: FleetOptions;

  private constructor(folder: string, options: FleetOptions) {
    super([], options.groups ?? 8);
    this.#folder = folder;
    this.#options = options;
  }

  /** Starts all servers at once, and waits until the cluster has settled. */
  static async start(folder: string, options: FleetOptions = {}): Promise<Fleet> {
    const { count = 3, voters = Math.min(3, count), perServer } = options;
    const fleet = new Fleet(folder, options);
    for (let number = 1; number <= count; number++) {
      await fleet.add(`node-${number}`, (port) => perServer?.(number, port) ?? {});
    }
    try {
      for (const server of fleet.list) server.start({ seeds: fleet.endpoints });
      await fleet.settled(voters);
      return fleet;
    } catch (error) {
      await fleet[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** Adds a server without starting it. Its seeds are the earlier servers. `settings` may depend on its port. */
  async add(name: string, settings: Settings | ((port: number) => Settings) = {}): Promise<Server> {
    const [port = 0, httpPort = 0] = await freePorts(2);
    const server = new Server({
      ...this.#options,
      runtime: runtimeOfServer(this.list.length, this.#options.runtimes),
      folder: join(this.#folder, name),
      ports: [port, httpPort],
      settings: {
        numGroups: this.groups,
        logFormat: 'text',
        ...this.#options.settings,
        seeds: this.endpoints,
        ...(typeof settings === 'function' ? settings(port) : settings),
      },
    });
    this.list.push(server);
    return server;
  }

  override async [Symbol.asyncDispose](): Promise<void> {
    await super[Symbol.asyncDispose]();
    await rm(this.#folder, { recursive: true, force: true, maxRetries: 5 });
  }
}
