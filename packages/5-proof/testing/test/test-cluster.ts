// The in-process cluster of the tests of cluster, kv and client. They import this file by path, since a dependency on
// this package would be a cycle.
import type { ClusterNode, ClusterNodeConfig, ClusterNodeOptions, GroupStatus } from '@flotilla/cluster';
import type { Runtime } from '@flotilla/runtime';
import { type VirtualRuntime, VirtualWorld } from '@flotilla/runtime/virtual';
import type { NodeStorage } from '@flotilla/storage';
import type { MemoryFiles, Survival } from '@flotilla/storage/memory';
import type { Transport } from '@flotilla/transport';
import { type Delay, MemoryNetwork } from '@flotilla/transport/memory';
import { InProcessCluster, InProcessNode, type ProcessExit } from '../src/in-process-cluster.js';
import { FilesDisk } from '../src/local-disk.js';

/** What each process gets from its computer. */
export interface ProcessResources {
  readonly runtime: Runtime;
  readonly storage: NodeStorage;
  readonly transport: Transport;
}

/** The surroundings of a `VirtualNode`. */
interface Surroundings {
  readonly virtual: VirtualWorld;
  readonly network: MemoryNetwork;
}

/** A computer in virtual time, on a memory network, with the real storage engine on files in memory. */
export class VirtualNode<Node extends { stop(): Promise<void> }> extends InProcessNode<Node, FilesDisk> {
  /** The runtime of the current or latest process. */
  runtime!: VirtualRuntime;
  /** Wraps the runtime of each process, for example to throttle its timers. */
  wrapRuntime: (runtime: Runtime) => Runtime = (runtime) => runtime;
  readonly #world: Surroundings;

  constructor(world: Surroundings, name: string) {
    super({ name, network: world.network, disk: new FilesDisk() });
    this.#world = world;
  }

  get files(): MemoryFiles {
    return this.disk.files;
  }

  set files(files: MemoryFiles) {
    this.disk.files = files;
  }

  /** Starts a process. The caller runs virtual time. */
  async run(start: (resources: ProcessResources) => Promise<Node>): Promise<Node> {
    if (this.isUp) throw new Error(`${this.name} is already up`);
    await this.startProcess(async () => {
      this.runtime = this.#world.virtual.createRuntime();
      const runtime = this.wrapRuntime(this.runtime);
      const transport = this.#world.network.transport(this.name, { runtime });
      return start({ runtime, transport, storage: await this.disk.open(runtime) });
    });
    return this.node;
  }

  /** Stops the node gracefully, and runs virtual time until it is down. */
  override stop(): Promise<void> {
    return this.#world.virtual.settle(super.stop());
  }

  /** Peers see its connections reset. By default all writes survive; with `none`, only the synced ones do. */
  crash(survival: Survival = 'process'): void {
    if (this.isUp) this.powerCut(survival, { peers: 'reset' });
    else this.disk.crash(survival);
  }

  /** Empties the disk. */
  wipe(): void {
    this.disk.wipe();
  }

  protected stopNode(node: Node): Promise<void> {
    return node.stop();
  }

  /** The timers of a stopped node keep running, so that a test notices those that it leaks. */
  protected onExit(how: ProcessExit): void {
    if (how !== 'stopped') this.runtime.halt();
  }
}

/** Computers in virtual time. A subclass says what they run, and which network connects them. */
export abstract class VirtualCluster<Computer extends InProcessNode<unknown>> extends InProcessCluster<Computer> {
  readonly virtual: VirtualWorld;
  /** The default time limit of `until` and `settle`, in virtual ms. */
  protected readonly deadlineMs: number = 60_000;

  constructor(seed: number | string = 1) {
    super();
    this.virtual = new VirtualWorld({ seed });
  }

  /** The computer with this name or id. It is created at the first call. */
  override node(nameOrId: string | number): Computer {
    const name = String(nameOrId);
    if (!this.computers.has(name)) this.computers.set(name, this.createComputer(name));
    return super.node(name);
  }

  /** All computers, in order of creation. */
  get all(): Computer[] {
    return [...this.computers.values()];
  }

  /** The computers whose node is running. */
  get running(): Computer[] {
    return this.all.filter(({ running }) => running !== undefined);
  }

  /** Runs virtual time until the condition holds. */
  until(condition: () => boolean, deadlineMs = this.deadlineMs): Promise<void> {
    return this.virtual.runUntil(condition, { deadlineMs });
  }

  /** Runs virtual time until the promise settles. */
  settle<T>(promise: PromiseLike<T>, deadlineMs = this.deadlineMs): Promise<T> {
    return this.virtual.settle(promise, { deadlineMs });
  }

  /** Like `settle`, but a rejection is returned as a value. */
  outcome<T>(promise: Promise<T>): Promise<T | Error> {
    return this.settle(promise.catch((error: unknown) => error as Error));
  }

  async awaitLeader(group: number): Promise<Computer> {
    await this.until(() => this.leader(group) !== undefined);
    return this.leader(group) as Computer;
  }

  protected abstract createComputer(name: string): Computer;
}

/** Options for `TestCluster`. */
export interface TestClusterOptions {
  readonly seed?: number | string | undefined;
  /** The configuration of all nodes. That of a single node overrides it. */
  readonly config?: Partial<ClusterNodeConfig>;
  /** Default: 1 ms. */
  readonly latency?: Delay;
}

/** The options of a `ClusterNode` that come from its computer. */
export type ComputerOptions = Pick<ClusterNodeOptions, 'config'> & ProcessResources;

/** A computer that runs a `ClusterNode`. A subclass supplies the state machines. */
export abstract class TestNode extends VirtualNode<ClusterNode> {
  /** Its own configuration. A restart uses it again by default. */
  config: Partial<ClusterNodeConfig> = {};
  readonly #cluster: TestCluster<TestNode>;

  constructor(cluster: TestCluster<TestNode>, name: string) {
    super(cluster, name);
    this.#cluster = cluster;
  }

  /** Starts the node, and runs virtual time until it listens. */
  start(config?: Partial<ClusterNodeConfig>): Promise<ClusterNode> {
    return this.#cluster.settle(this.launch(config));
  }

  /** Like `start`, but the caller runs virtual time. */
  launch(own: Partial<ClusterNodeConfig> = this.config): Promise<ClusterNode> {
    this.config = own;
    const config = { listen: [this.address], ...this.#cluster.config, ...own };
    const isAlone = config.seeds?.length !== 0 && config.seeds?.every((seed) => config.listen.includes(seed));
    return this.run((resources) =>
      this.startNode({ config: { ...(isAlone && { founders: 1 }), ...config }, ...resources }),
    );
  }

  leads(group: number): boolean {
    return this.running?.groupStatuses().some((status) => status.group === group && status.role === 'leader') === true;
  }

  protected abstract startNode(options: ComputerOptions): Promise<ClusterNode>;
}

/** `ClusterNode`s in virtual time, on a memory network. */
export abstract class TestCluster<Computer extends TestNode> extends VirtualCluster<Computer> {
  readonly network: MemoryNetwork;
  /** The configuration that all nodes get at their next start. */
  readonly config: Partial<ClusterNodeConfig>;

  constructor({ seed, config, latency = 1 }: TestClusterOptions) {
    super(seed);
    this.network = new MemoryNetwork({ runtime: this.virtual.createRuntime(), latency });
    this.config = { ...config };
  }

  /** Starts the nodes in turn, each with all of them as seeds, and waits until they are ready. */
  async startCluster(...names: string[]): Promise<Computer[]> {
    const nodes = names.map((name) => this.node(name));
    const seeds = nodes.map(({ address }) => address);
    for (const node of nodes) await node.start({ seeds });
    await this.allReady(...nodes);
    return nodes;
  }

  allReady(...nodes: Computer[]): Promise<void> {
    return this.until(() => nodes.every(({ node }) => node.lifecycle.phase === 'ready'));
  }

  /** The only node that claims to lead a group. Undefined if none does, or several do. */
  override leader(group: number): Computer | undefined {
    const leaders = this.all.filter((node) => node.leads(group));
    return leaders.length === 1 ? leaders[0] : undefined;
  }

  /** The data groups that the first running node knows. */
  dataGroups(): number[] {
    return [...(this.running[0]?.node.routing().groups.keys() ?? [])].filter((group) => group !== 0);
  }

  /**
   * Whether the leader of each data group reports this many voters, no learners, and no joint configuration. Group 0
   * must have got its voters too, or it would not survive a crash.
   */
  settled(voters: number): boolean {
    const statuses = this.dataGroups().map((group) => this.leader(group)?.node.groupStatus(group));
    const metadata = this.leader(0)?.node.groupStatus(0).confState;
    return (
      metadata?.votersOutgoing.length === 0 &&
      metadata.voters.length >= Math.min(voters, 3) &&
      statuses.length > 0 &&
      statuses.every(
        (status) =>
          status?.members.length === voters &&
          status.learners.length === 0 &&
          status.confState.votersOutgoing.length === 0,
      )
    );
  }

  /** How many data groups each running node leads, by node id. */
  leaderCounts(): Map<number, number> {
    return new Map(
      this.running.map(({ node }) => [
        node.nodeId,
        node.groupStatuses().filter(({ group, role }) => group !== 0 && role === 'leader').length,
      ]),
    );
  }

  protected replicasOn({ running }: Computer): readonly GroupStatus[] {
    return running?.groupStatuses() ?? [];
  }
}
