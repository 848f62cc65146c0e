import { utf8Encode } from '@flotilla/bytes/internal';
import {
  type ClientOptions,
  FlotillaClient,
  type FollowOptions,
  type FollowQueryOptions,
  type Live,
  type QueryResult,
  type Tenants,
  type TenantTypes,
} from '@flotilla/client';
import { CLUSTER_LEVEL, type ClusterNode, type ClusterNodeConfig } from '@flotilla/cluster';
import { badArgument, checkOptionNames, invalidArgument, isBytes, notReady, timedOut } from '@flotilla/errors/internal';
import type { AnyMachine, Instance, Instances, Machines, StateOf } from '@flotilla/machine';
import { checkStandIns, instancesOf, isDatabase } from '@flotilla/machine/internal';
import { DEFAULT_MACHINE, headKeyOf, type InstanceKey, keyInArguments } from '@flotilla/protocol/internal';
import { groupOfVshard, METADATA_GROUP, vshardOfKey } from '@flotilla/routing';
import { delay, type Runtime } from '@flotilla/runtime';
import { systemRuntime } from '@flotilla/runtime/system';
import { MemoryNetwork } from '@flotilla/transport/memory';
import { addressOf } from './in-process-cluster.js';
import { checkLocalClusterOptions, DEFAULT_NODES, type LocalClusterOptions } from './local-cluster-options.js';
import { loadCode, type LocalCode } from './local-code.js';
import { MemoryDisk } from './local-disk.js';
import { type ByteMachineFactory, LocalNode } from './local-node.js';
import { type IdleOptions, MachineTime } from './machine-time.js';

/** Interval between checks of a condition, in ms. */
const POLL_MS = 10;
/** Default time limit for a condition, in ms. */
const DEADLINE_MS = 60_000;

/**
 * A whole cluster in one process, with a client: real nodes, with the network and the disks in memory. For fault tests
 * and demonstrations, nodes can be stopped, crashed, restarted, wiped and added, and links can be cut and restored.
 */
export class LocalCluster<
  M extends AnyMachine = AnyMachine,
  All extends Machines = Machines,
> implements AsyncDisposable {
  readonly network: MemoryNetwork;
  readonly #runtime: Runtime;
  readonly #time: MachineTime;
  readonly #options: LocalClusterOptions<M>;
  readonly #nodes = new Map<string, LocalNode>();
  readonly #seeds: readonly string[];
  /** Nodes whose disk contains data of the cluster. */
  readonly #members = new Set<string>();
  #client: FlotillaClient | undefined;
  readonly #firstCode: LocalCode | undefined;
  /** The code for new nodes: the last that `start` or `restart` was given. */
  #newestMachine: LocalNode['machine'];
  /** By machine. One for all calls, which keeps them in order. */
  readonly #instancesByName = new Map<string, unknown>();

  /** @internal With a tag, Vue does not wrap this object in a Proxy, through which private fields cannot be read. */
  get [Symbol.toStringTag](): string {
    return 'LocalCluster';
  }

  private constructor(options: LocalClusterOptions<M>, code: LocalCode | undefined) {
    this.#firstCode = code;
    this.#newestMachine = code ?? (options.machine as ByteMachineFactory | undefined);
    if (options.effects !== undefined) checkStandIns(options.effects, code?.machines.values() ?? []);
    this.#options = options;
    this.#time = new MachineTime(
      options.runtime ?? systemRuntime,
      () => this.#nodes.values(),
      () => this.client,
    );
    this.#runtime = this.#time.runtime;
    this.network = options.network ?? new MemoryNetwork({ runtime: this.#runtime });
    const names = Array.from({ length: options.nodes ?? DEFAULT_NODES }, (_, at) => `n${at + 1}`);
    this.#seeds = names.map(addressOf);
    for (const name of names) this.#make(name);
  }

  /**
   * Starts a cluster whose `machine` is a database, on Node or Deno: the result of `defineDatabase`, or the module with
   * its `migrations`, `commands` and `queries`. The files lie in temporary folders until the cluster stops.
   */
  static start<T extends TenantTypes, All extends Machines = Record<never, never>>(
    options: Omit<LocalClusterOptions<AnyMachine, All>, 'machine' | 'disk'> & { readonly machine: T },
  ): Promise<
    { machine(): Tenants<T> } & Pick<Tenants<T>, 'of' | 'follow'> & Omit<LocalCluster<AnyMachine, All>, 'of' | 'follow'>
  >;
  /**
   * Starts the nodes and a client. Resolves when all nodes are ready, every group has all its voters and a leader, and
   * all features of the cluster level can be used.
   */
  static start<M extends AnyMachine = AnyMachine, All extends Machines = Machines>(
    options?: LocalClusterOptions<M, All>,
  ): Promise<LocalCluster<M, All>>;
  static async start(given: object = {}): Promise<object> {
    const options: LocalClusterOptions = given;
    checkLocalClusterOptions(options);
    const { machine, machines, runtime = systemRuntime } = options;
    const isTyped = machines !== undefined || (machine !== undefined && typeof machine !== 'function');
    const cluster = new LocalCluster(options, isTyped ? await loadCode(options, runtime) : undefined);
    try {
      for (const node of cluster.#nodes.values()) await cluster.#start(node);
      await cluster.settled();
      // The level cannot rise while a member is down, so an early crash would leave the cluster without locks.
      const level = options.config?.maxClusterLevel ?? CLUSTER_LEVEL;
      await cluster.until('raising the cluster level', () =>
        cluster.#up().every(({ node }) => (node.status().clusterLevel ?? 0) >= level),
      );
      for (const { serving } of cluster.#nodes.values()) await serving?.deploys?.accepted;
      for (const name of cluster.#nodes.keys()) cluster.#members.add(name);
      if (typeof options.machine !== 'function') cluster.#client = await cluster.connect();
      return cluster;
    } catch (error) {
      await cluster.stop();
      throw error;
    }
  }

  /** A client that knows all nodes. It is closed when the cluster stops. */
  get client(): FlotillaClient {
    this.#checkServesClients('client');
    if (this.#client === undefined) throw invalidArgument('client', 'the cluster is stopped');
    return this.#client;
  }

  /** An instance of the machine: its commands and queries, as methods. */
  of(...given: Parameters<Instances<M>['of']>): Instance<M> {
    return this.machine().of(...given);
  }

  /**
   * The instances of one of the `machines`, with all calls that a member has for them. Without a name, those of
   * `machine`.
   *
   * @throws {FlotillaError} InvalidArgument
   */
  machine(): Instances<M>;
  machine<Name extends keyof All & string>(
    name: Name & (All[Name] extends TenantTypes ? unknown : never),
  ): Tenants<Extract<All[Name], TenantTypes>>;
  machine<Name extends keyof All & string>(name: Name): Instances<All[Name]>;
  machine(...given: [name?: string]): unknown {
    const name = given.length === 0 ? DEFAULT_MACHINE : (given[0] as string);
    const known = this.#instancesByName.get(name);
    if (known !== undefined) return known;
    const all = new Map([...(this.#newestCode?.machines ?? []), ...(this.#firstCode?.machines ?? [])]);
    const code = all.get(name);
    if (isDatabase(code)) return this.client.machine(name);
    if (code === undefined) {
      const advice =
        all.size === 0
          ? 'give LocalCluster.start the result of defineMachine'
          : `call machine() with ${[...all.keys()].join(' or ')}`;
      throw invalidArgument('machine', `this cluster has no instances of a machine "${name}"; ${advice}`);
    }
    const instances = instancesOf(code, () => this.client, undefined, name);
    this.#instancesByName.set(name, instances);
    return instances;
  }

  get #newestCode(): LocalCode | undefined {
    return typeof this.#newestMachine === 'object' ? this.#newestMachine : undefined;
  }

  /**
   * Waits until all messages, effects and due timers have ended, and those that they have caused.
   *
   * @throws {FlotillaError} Timeout, whose message names the work that has not ended
   */
  idle(options: IdleOptions = {}): Promise<void> {
    return this.#time.idle(options);
  }

  /**
   * Lets time pass on the wall clocks of all nodes, at once. Each timer runs at its own time, and the work that it
   * causes ends before the next. Effects that pause after a failure stay as they are. Rejects as `idle` does.
   */
  advance(ms: number, options: IdleOptions = {}): Promise<void> {
    return this.#time.advance(ms, options);
  }

  /** Yields the result of a query, and another whenever it differs. The result is also a store. */
  follow<Name extends keyof M['queries'] & string>(
    key: InstanceKey,
    options: FollowQueryOptions<M, Name>,
  ): Live<QueryResult<M, Name>>;
  /** Yields the state of an instance, and again after each change. The result is also a store. */
  follow(key?: InstanceKey, options?: FollowOptions): Live<Readonly<StateOf<M>>>;
  follow(...given: [key?: InstanceKey, options?: FollowOptions]): Live<unknown> {
    return this.machine().follow(...given);
  }

  /** Deletes an instance. Resolves to whether it existed. */
  async remove(...given: Parameters<Instances<M>['remove']>): Promise<boolean> {
    return await this.machine().remove(...given);
  }

  /** Connects another client, which has all rights unless it has a token. The caller closes it. */
  async connect(options: Pick<ClientOptions, 'token'> = {}): Promise<FlotillaClient> {
    this.#checkServesClients('client');
    checkOptionNames(options, ['token']);
    return await FlotillaClient.connect({
      ...options,
      openTelemetry: this.#options.openTelemetry,
      endpoints: this.#seeds,
      transports: [this.network.transport('client', { runtime: this.#runtime })],
      runtime: this.#runtime,
    });
  }

  #checkServesClients(argument: string): void {
    if (typeof this.#options.machine !== 'function') return;
    throw invalidArgument(argument, 'this cluster runs a machine over bytes; use node(name).call and node(name).query');
  }

  /** Names of all nodes, in the order in which they were created. */
  get names(): readonly string[] {
    return [...this.#nodes.keys()];
  }

  /** A running node. @throws {FlotillaError} NotReady if it is down; InvalidArgument for an unknown name */
  node(name: string): ClusterNode {
    const node = this.#named(name).serving?.node;
    if (node !== undefined) return node;
    throw notReady(`node ${name} is down`);
  }

  /**
   * The node that leads the group of a key, or of an instance if there is a typed machine. Waits until there is one.
   *
   * @throws {FlotillaError} Timeout
   */
  async leader(...given: [key?: InstanceKey | Uint8Array]): Promise<string> {
    const [key] = given;
    const stored = typeof this.#newestMachine !== 'object' || isBytes(key) ? key : headKeyOf(keyInArguments(given));
    if (typeof stored !== 'string' && !isBytes(stored)) throw badArgument('key', 'be a string or a Uint8Array', key);
    const vshard = vshardOfKey(typeof stored === 'string' ? utf8Encode(stored) : stored);
    let found: string | undefined;
    await this.until('electing a leader', () => {
      found = this.#leaderOfVshard(vshard);
      return found !== undefined;
    });
    return found ?? '';
  }

  #leaderOfVshard(vshard: number): string | undefined {
    for (const { name, node } of this.#up()) {
      const group = groupOfVshard(node.routing(), vshard);
      const leads = node.groupStatuses().some((status) => status.group === group && status.role === 'leader');
      if (leads) return name;
    }
    return undefined;
  }

  /** Crashes a node as if its process had died: all connections break, and its disk keeps what was written. */
  async crash(name: string): Promise<void> {
    await this.#named(name).crash();
  }

  /** Stops a node gracefully. Its running effects get 3 s to finish. */
  async stopNode(name: string): Promise<void> {
    await this.#named(name).drainAndStop(this.#runtime);
  }

  /** Starts a stopped or crashed node with the data on its disk. Resolves when it is ready. */
  restart(name: string): Promise<void>;
  /**
   * Restarts a node with another release of its database; a running node is stopped first. Rejects with InvalidConfig
   * if the release fails its check. The node then runs no calls until it is restarted with another release.
   */
  restart<Next extends TenantTypes>(
    name: string,
    options: { readonly machine: Next; readonly machines?: Machines; readonly release?: string },
  ): Promise<Tenants<Next>>;
  /**
   * Restarts a node with other code, as in an upgrade; a running node is stopped first. Resolves to the instances as a
   * program with that code calls them.
   */
  restart<Next extends AnyMachine>(
    name: string,
    options: { readonly machine: Next; readonly machines?: Machines; readonly release?: string },
  ): Promise<Instances<Next>>;
  /** Restarts a node with other named machines and databases; a running node is stopped first. */
  restart(name: string, options: { readonly machines: Machines; readonly release?: string }): Promise<void>;
  async restart(
    name: string,
    options?: { readonly machine?: AnyMachine | TenantTypes; readonly machines?: Machines; readonly release?: string },
  ): Promise<object | void> {
    const node = this.#named(name);
    if (options !== undefined) {
      checkOptionNames(options, ['machine', 'machines', 'release']);
      this.#checkServesClients('machine');
      const { disk, runtime = systemRuntime } = this.#options;
      const machines = await loadCode({ ...options, disk }, runtime, this.#newestCode?.engine);
      await node.drainAndStop(this.#runtime);
      node.machine = this.#newestMachine = machines;
    }
    await this.#start(node);
    await this.node(name).whenReady();
    this.#members.add(name);
    // The check needs a group's majority, which a test may bring back only with its next restart.
    if (options !== undefined) await node.serving?.deploys?.accepted;
    return options?.machine && node.callerOf(DEFAULT_MACHINE, () => this.client);
  }

  /** Deletes all data of a node that is down. It can no longer return with its old identity. */
  async wipe(name: string): Promise<void> {
    const node = this.#named(name);
    if (node.serving !== undefined) throw invalidArgument('name', `node ${name} is running; crash or stop it first`);
    await node.disk.wipe();
    node.removeFolder();
    this.#members.delete(name);
  }

  /** Adds a node, with the machine that was given last. Resolves with its name when it is ready. */
  async addNode(): Promise<string> {
    const name = `n${this.#nodes.size + 1}`;
    this.#make(name);
    await this.restart(name);
    return name;
  }

  /**
   * Waits until all running nodes are ready and every group has a leader and all its voters.
   *
   * @throws {FlotillaError} Timeout
   */
  async settled(): Promise<void> {
    await Promise.all(this.#up().map(({ node }) => node.whenReady()));
    await this.until('settling all groups', () => this.#isSettled());
  }

  #isSettled(): boolean {
    const nodes = this.#up().map(({ node }) => node);
    const [first] = nodes;
    if (first === undefined) return true;
    const wanted = Math.min(first.status().replicationFactor, nodes.length);
    return [...first.routing().groups.keys()].every((group) =>
      nodes.some((node) => {
        const status = node.groupStatuses().find((each) => each.group === group && each.role === 'leader');
        if (status === undefined || status.members.length < wanted) return false;
        // Each node that does not vote in group 0 stays its learner.
        return group === METADATA_GROUP || status.learners.length === 0;
      }),
    );
  }

  /** Waits for a condition. `what` names it in the error. @throws {FlotillaError} Timeout */
  async until(what: string, condition: () => boolean, deadlineMs: number = DEADLINE_MS): Promise<void> {
    const endMs = this.#runtime.now() + deadlineMs;
    while (!condition()) {
      if (this.#runtime.now() >= endMs) {
        throw timedOut(what, deadlineMs, { message: `${what} took longer than ${deadlineMs} ms` });
      }
      await delay(this.#runtime, POLL_MS);
    }
  }

  /** Stops the client and all nodes, and deletes the files of tenants. Idempotent. */
  async stop(): Promise<void> {
    await this.#client?.close();
    this.#client = undefined;
    await Promise.all([...this.#nodes.values()].map((node) => node.stop().finally(() => node.removeFolder())));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  #make(name: string): void {
    const disk = this.#options.disk?.(name) ?? new MemoryDisk(this.#runtime);
    const node = new LocalNode({ name, network: this.network, disk });
    node.machine = this.#newestMachine;
    this.#nodes.set(name, node);
  }

  #start(node: LocalNode): Promise<void> {
    const { name, address } = node;
    return node.start(
      () => ({
        config: { nodeName: name, listen: [address], seeds: this.#seeds, ...this.#config() },
        transports: [this.network.transport(name, { runtime: this.#runtime })],
        runtime: this.#runtime,
        onEvent: (event) => this.#options.onEvent?.(name, event),
      }),
      {
        onTimerFailed: this.#options.onTimerFailed,
        standIns: this.#options.effects,
        openTelemetry: this.#options.openTelemetry,
      },
    );
  }

  /** While any disk contains data of the cluster, a node without data must not create another cluster. */
  #config(): Partial<ClusterNodeConfig> {
    const { config = {} } = this.#options;
    const existingCluster = this.#members.size > 0 && config.forceBootstrap !== true;
    return { founders: this.#seeds.length, existingCluster, ...config };
  }

  #up(): { readonly name: string; readonly node: ClusterNode }[] {
    return [...this.#nodes.values()].flatMap(({ name, serving }) =>
      serving === undefined ? [] : { name, node: serving.node },
    );
  }

  #named(name: string): LocalNode {
    const node = this.#nodes.get(name);
    if (node === undefined)
      throw invalidArgument('name', `there is no node ${name}; the nodes are ${this.names.join(', ')}`);
    return node;
  }
}
