import { CLUSTER_LEVEL } from '@flotilla/cluster';
import type { ClusterNode, ClusterNodeConfig, GroupStatus } from '@flotilla/cluster';
import { type FlotillaError, isFlotillaError } from '@flotilla/errors';
import { delay } from '@flotilla/runtime';
import { Prng, type VirtualRuntime, type VirtualRuntimeOptions, type VirtualWorld } from '@flotilla/runtime/virtual';
import type { FilesCall } from '@flotilla/storage/memory';
import { addressOf, InProcessCluster } from '@flotilla/testing/internal';
import { type Delay, MemoryNetwork } from '@flotilla/transport/memory';
import type { Observer } from '../observation/observation.js';
import type { Story } from '../story/story.js';
import type { Application } from './application.js';
import { ClusterAdmin } from './cluster-admin.js';
import { FastestClock } from './fastest-clock.js';
import { type ComputerLayout, rackOf, withMemoryReports } from './computer-layout.js';
import { Operator } from './operator.js';
import { SimulatedDisk } from './simulated-disk.js';
import { SimulatedNode } from './simulated-node.js';
import { WrongWallClocks } from './wrong-wall-clocks.js';

/** How a computer starts for the first time. */
export interface PlannedStart {
  /** Virtual ms after the beginning of the run. */
  readonly atMs: number;
  /** If it is still bootstrapping after this many virtual ms, it loses its disk and restarts with an empty one. */
  readonly diskLostAfterMs?: number;
}

/** Options for `SimulatedCluster`. */
export interface SimulatedClusterOptions {
  readonly world: VirtualWorld;
  /** Seeds the randomness of network, disks, clocks and faults. */
  readonly seed: number | string;
  /** Computers at the start: n1, n2, … */
  readonly nodes: number;
  /** Configuration shared by all nodes, without addresses, seeds and names. */
  readonly config: Partial<ClusterNodeConfig>;
  readonly layout?: ComputerLayout | undefined;
  /** Size at which a log begins a new segment, in bytes. */
  readonly segmentBytes: number;
  /** Message latency, in ms. */
  readonly latency: Delay;
  /** Latency of disk calls, in ms. Undefined: none. */
  readonly diskLatencyMs: ((call: FilesCall, prng: Prng) => number) | undefined;
  /** Takes the place of `diskLatencyMs`, for disks that differ between computers. It is asked at each call. */
  readonly slowDiskMs?: (name: string) => number;
  /** Clocks of a computer. */
  readonly clock: (name: string) => VirtualRuntimeOptions;
  readonly application: Application;
  readonly observer: Observer;
  readonly story: Story;
  /** Called for an error that no injected fault explains. */
  readonly onCrash: (error: Error, place: { readonly node?: string }) => void;
}

/** A whole cluster in virtual time: computers, a network, and the faults injected into them. */
export class SimulatedCluster extends InProcessCluster<SimulatedNode> {
  readonly world: VirtualWorld;
  readonly network: MemoryNetwork;
  /** The random stream for choices that belong to no single fault. */
  readonly prng: Prng;
  readonly observer: Observer;
  readonly story: Story;
  /** The runtime of external actors: faults and operators. */
  readonly director: VirtualRuntime;
  /** Bounds the time that any node can have measured. */
  readonly fastestClock: FastestClock;
  readonly wrongWallClocks: WrongWallClocks;
  /** The cluster level of the release that the computers in `heldBack` run. */
  readonly earlierLevel: number = CLUSTER_LEVEL - 1;
  /** Restarts and replaces failed nodes. */
  readonly operator: Operator<SimulatedCluster>;
  /** Makes admin calls on the cluster. */
  readonly admin: ClusterAdmin;
  #groups: readonly number[];
  /** Computers that will be abandoned. They may become voters first, so their disks already count as lost. */
  readonly visitors: Set<string> = new Set();
  readonly #options: SimulatedClusterOptions;
  readonly #withoutDisk = new Map<string, SimulatedNode>();
  #startsWithoutDisk = 0;
  readonly #counts = new Map<string, number>();
  /** Computers that behave like an earlier release from their next start on: they support only its cluster level. */
  readonly heldBack: Set<string> = new Set();
  /** Computers that have run this release. */
  readonly upgraded: Set<string> = new Set();
  /** Computers whose latest process started with an earlier release. */
  readonly startedHeldBack: Set<string> = new Set();
  /** Computers that the operator starts with `existingCluster`, as an error message or the manual advises. */
  readonly neverFounding: Set<string> = new Set();
  readonly #seeds: readonly string[];
  readonly #recoveries: ((name: string) => void)[] = [];

  constructor(options: SimulatedClusterOptions) {
    super();
    const { world, seed, latency, observer, story } = options;
    this.#options = options;
    this.world = world;
    this.observer = observer;
    this.story = story;
    this.prng = new Prng(`${seed}/cluster`);
    this.network = new MemoryNetwork({ runtime: world.createRuntime(), seed: `${seed}/network`, latency });
    this.director = world.createRuntime();
    this.fastestClock = new FastestClock(() => world.now());
    this.wrongWallClocks = new WrongWallClocks(options.nodes);
    this.operator = new Operator<SimulatedCluster>(this);
    this.admin = new ClusterAdmin(this);
    this.#groups = Array.from({ length: 1 + (options.config.numGroups ?? 1) }, (_, group) => group);
    const names = Array.from({ length: options.nodes }, (_, at) => `n${at + 1}`);
    this.#seeds = names.map(addressOf);
    for (const name of names) this.addComputer(name);
  }

  get layout(): ComputerLayout {
    return this.#options.layout ?? {};
  }

  /** Ids of all groups that any node knows, ascending, 0 included. */
  get groups(): readonly number[] {
    for (const { running } of this.computers.values()) {
      const known = running?.routing().groups;
      if (known !== undefined && known.size > this.#groups.length) this.#groups = [...known.keys()];
    }
    return this.#groups;
  }

  /** The addresses of the initial computers. */
  get endpoints(): readonly string[] {
    return this.#seeds;
  }

  /** Adds a computer with an empty disk and no process. Its name must be new, and defaults to the next `n<k>`. */
  addComputer(name: string = this.#freeName()): SimulatedNode {
    if (this.computers.has(name)) throw new Error(`there is a computer ${name} already`);
    if (this.computers.size > 0) this.wrongWallClocks.computerAdded();
    return this.#add(name, name, {});
  }

  #freeName(): string {
    let number = this.computers.size - this.#withoutDisk.size + 1;
    while (this.computers.has(`n${number}`)) number++;
    return `n${number}`;
  }

  #add(name: string, host: string, config: Partial<ClusterNodeConfig>): SimulatedNode {
    const { world, seed, segmentBytes, diskLatencyMs, slowDiskMs, clock, application, observer } = this.#options;
    const latencyMs = slowDiskMs === undefined ? diskLatencyMs : (): number => slowDiskMs(name);
    const node = new SimulatedNode({
      name,
      host,
      world,
      network: this.network,
      disk: new SimulatedDisk({ prng: new Prng(`${seed}/disk/${name}`), segmentBytes, latencyMs }),
      config: () => ({ ...this.#configOf(host), ...config }),
      clock: clock(host),
      application: this.layout.small === undefined ? application : withMemoryReports(application, this.layout, host),
      observer,
      onFailed: (failed, error) => this.#failed(failed, error),
    });
    this.computers.set(name, node);
    this.fastestClock.follow(this.computers.values());
    return node;
  }

  /**
   * Starts a process on a computer that is down and whose disk is missing, as when a mount failed: it writes to an
   * empty one. It is another node at the same address, and is observed as a computer of its own, since nothing that it
   * does concerns the missing disk.
   *
   * @param config Extra configuration for this process
   * @throws {Error} while a process runs on the computer
   */
  startWithoutDisk(name: string, config: Partial<ClusterNodeConfig> = {}): SimulatedNode {
    if (this.node(name).isUp || this.#withoutDisk.has(name)) throw new Error(`${name} is up`);
    const bare = this.#add(`${name}-without-disk-${++this.#startsWithoutDisk}`, name, config);
    this.#withoutDisk.set(name, bare);
    this.background(`start of ${bare.name}`, bare.start());
    return bare;
  }

  /** Kills the process of a computer whose disk is missing, and returns the disk. Does nothing if it is not missing. */
  returnDisk(name: string): void {
    const bare = this.#withoutDisk.get(name);
    if (bare === undefined) return;
    bare.wipe();
    this.#withoutDisk.delete(name);
    this.computers.delete(bare.name);
    this.operator.diskReturned(name);
  }

  /** Computers whose disk is missing, with the node that runs there meanwhile. */
  get withoutDisk(): ReadonlyMap<string, SimulatedNode> {
    return this.#withoutDisk;
  }

  /** A computer gets the same seeds at every start, whatever happened to its disk, as from a configuration file. */
  #configOf(name: string): ClusterNodeConfig {
    this.startedHeldBack.delete(name);
    (this.heldBack.has(name) ? this.startedHeldBack : this.upgraded).add(name);
    const release = this.heldBack.has(name) ? { maxClusterLevel: this.earlierLevel } : {};
    const label = this.layout.zones === undefined ? [] : rackOf(this.layout, name).split(',');
    return {
      nodeName: name,
      listen: [addressOf(name)],
      label,
      ...this.#seedsOf(name),
      ...this.#options.config,
      ...release,
    };
  }

  /**
   * A sole seed has nobody to ask. Once its cluster grows, it is configured as docs/reference/servers.md says. So is
   * a computer that was removed, since all seeds may have been.
   */
  #seedsOf(name: string): Pick<ClusterNodeConfig, 'seeds' | 'founders' | 'existingCluster'> {
    const computers = this.names.filter((computer) => /^n\d+$/.test(computer));
    const hasGrown = name === 'n1' && this.#seeds.length === 1 && computers.length > 1;
    if (hasGrown || this.neverFounding.has(name)) return { seeds: computers.map(addressOf), existingCluster: true };
    return { seeds: this.#seeds, founders: this.#seeds.length, existingCluster: false };
  }

  /** The computer is never started again, and the operator removes its node. */
  abandon(name: string): void {
    this.node(name).wipe();
    this.computers.delete(name);
    this.visitors.delete(name);
    this.operator.abandoned(name);
  }

  #failed(node: SimulatedNode, error: FlotillaError): void {
    this.story.note(`node failed: ${error.code}: ${error.message}`, { node: node.name });
    this.operator.failed(node, error);
  }

  /** Reports an error that no fault explains. It ends the run as a violation. */
  crashed(error: Error, place: { readonly node?: string } = {}): void {
    this.#options.onCrash(error, place);
  }

  /** Starts all computers that are down, at once or as `starts` says. Resolves when each listens or has failed. */
  async start(starts: readonly PlannedStart[] = []): Promise<void> {
    await Promise.all([...this.computers.values()].map((node, at) => this.#startAt(node, starts[at])));
  }

  async #startAt(node: SimulatedNode, { atMs, diskLostAfterMs }: PlannedStart = { atMs: 0 }): Promise<void> {
    if (atMs > 0) await delay(this.director, atMs);
    await node.start();
    if (diskLostAfterMs === undefined) return;
    await delay(this.director, diskLostAfterMs);
    if (node.running?.lifecycle.phase !== 'bootstrapping' || node.running.clusterId !== undefined) return;
    node.wipe();
    this.story.note('its disk is lost before there is a cluster', { node: node.name });
    await node.start();
  }

  protected replicasOn({ running }: SimulatedNode): readonly GroupStatus[] {
    return running?.groupStatuses() ?? [];
  }

  leaderOf(group: number): string | undefined {
    return this.leader(group)?.name;
  }

  /** The first node that is ready and not paused. */
  readyNode(): ClusterNode | undefined {
    for (const { running, isPaused } of this.computers.values()) {
      if (running?.lifecycle.phase === 'ready' && !isPaused) return running;
    }
    return undefined;
  }

  /** The computer on which the node with an id runs; undefined while none does. */
  computerOf(nodeId: number): string | undefined {
    for (const { name, running } of this.computers.values()) if (running?.nodeId === nodeId) return name;
    return undefined;
  }

  /** Runs work in the background. Expected errors are noted in the story, and others are violations. */
  background(what: string, work: Promise<unknown>): void {
    work.catch((error: unknown) => {
      if (isFlotillaError(error) && error.code !== 'Internal')
        this.story.note(`${what}: ${error.code}: ${error.message}`);
      else this.crashed(error instanceof Error ? error : new Error(`${what}: ${String(error)}`));
    });
  }

  /** Reports that the node of a lost disk has been replaced. */
  recovered(name: string): void {
    for (const listener of this.#recoveries) listener(name);
  }

  /** Subscribes to `recovered`. */
  onRecovered(listener: (name: string) => void): void {
    this.#recoveries.push(listener);
  }

  /** Counts a fault that took effect. */
  injected(kind: string, count = 1): void {
    if (count > 0) this.#counts.set(kind, (this.#counts.get(kind) ?? 0) + count);
  }

  /** How often each kind of fault took effect. */
  get counts(): ReadonlyMap<string, number> {
    return this.#counts;
  }
}
