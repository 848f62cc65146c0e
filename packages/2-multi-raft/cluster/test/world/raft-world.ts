import type { VirtualRuntime } from '@flotilla/runtime/virtual';
import type { MachineFolders } from '@flotilla/storage';
import { InProcessNode } from '../../../../5-proof/testing/src/in-process-cluster.js';
import { VirtualCluster } from '../../../../5-proof/testing/test/test-cluster.js';
import type { GroupObserver } from '../../src/host/group/group-observer.js';
import type { GroupLimits, GroupRules, GroupTiming } from '../../src/host/group/group-options.js';
import type { GroupSpec } from '../../src/host/group-set/group-set.js';
import { HostedGroups } from '../../src/host/group-set/hosted-groups.js';
import type { LearnerPromotion } from '../../src/host/raft-loop/learner-promotion.js';
import { RaftLoop } from '../../src/host/raft-loop/raft-loop.js';
import type { SnapshotOptions } from '../../src/host/snapshot/snapshot-options.js';
import type { GroupStatus } from '../../src/index.js';
import { DirectNetwork } from './direct-network.js';
import { FakeDisk, type MemorySnapshots, type SlowLog } from './disk.js';
import { RecordingMachine } from './recording-machine.js';

/** Options for `RaftWorld`. */
export interface RaftWorldOptions {
  readonly seed?: number | string;
  readonly limits?: Partial<GroupLimits>;
  readonly rules?: Partial<GroupRules>;
  readonly timing?: Partial<GroupTiming>;
  readonly snapshotting?: Partial<SnapshotOptions>;
  readonly promotion?: LearnerPromotion;
  readonly machine?: () => RecordingMachine;
  readonly machineFolders?: (node: number) => MachineFolders;
  readonly keepsVotes?: boolean;
  readonly observer?: (node: number) => GroupObserver;
  /** Tracks the liveness of hosts, so that idle groups quiesce. */
  readonly quiescence?: boolean;
}

/** The Raft loop and the groups of one node. */
export class RaftWorldNode extends InProcessNode<RaftLoop, FakeDisk> {
  readonly id: number;
  readonly world: RaftWorld;
  runtime!: VirtualRuntime;
  groups!: HostedGroups;
  /** The loop of the current or latest process. */
  data!: RaftLoop;
  readonly machines = new Map<number, RecordingMachine>();
  readonly failures: Error[] = [];
  #specs: readonly GroupSpec[] = [];

  constructor(world: RaftWorld, name: string) {
    super({ name, network: { crash: () => world.network.down(this.id) }, disk: new FakeDisk() });
    this.world = world;
    this.id = Number(name);
  }

  get log(): SlowLog {
    return this.disk.log;
  }

  get snapshots(): MemorySnapshots {
    return this.disk.snapshots;
  }

  /** Starts with these groups, by default those of the last start, and runs virtual time until they are open. */
  async start(specs: readonly GroupSpec[] = this.#specs): Promise<void> {
    if (this.isUp) throw new Error(`node ${this.id} is already up`);
    this.#specs = specs;
    await this.world.settle(this.startProcess(() => this.#open(specs)));
  }

  async #open(specs: readonly GroupSpec[]): Promise<RaftLoop> {
    const { options, network } = this.world;
    this.runtime = this.world.virtual.createRuntime();
    await this.disk.open(this.runtime);
    this.machines.clear();
    const peers = network.peersOf(this.id);
    this.groups = new HostedGroups({
      nodeId: this.id,
      runtime: this.runtime,
      stateMachine: (group) => {
        const machine = options.machine?.() ?? new RecordingMachine();
        this.machines.set(group, machine);
        return machine;
      },
      keepsVotes: options.keepsVotes === true,
      timing: options.timing,
      rules: options.rules,
      limits: options.limits,
      addressOf: (node) => `mem://${node}`,
      observers: options.observer === undefined ? [] : [options.observer(this.id)],
      ...(options.quiescence === true
        ? { hosts: { isAlive: (node: number) => network.isLinked(this.id, node), roundTripMs: () => 0 } }
        : {}),
    });
    network.onBroken(this.id, (node) => this.groups.hostChanged(node, 'dead'));
    this.data = new RaftLoop({
      groups: this.groups,
      log: this.log,
      snapshots: this.snapshots,
      machineFolders: options.machineFolders?.(this.id),
      peers,
      runtime: this.runtime,
      onFailed: (error) => this.failures.push(error),
      snapshotting: options.snapshotting,
      promotion: options.promotion,
    });
    await this.data.start(specs);
    return this.data;
  }

  /** Writes in flight are lost, unless `survival` is `all`. */
  crash(survival: 'none' | 'all' = 'none'): void {
    this.powerCut(survival);
  }

  protected stopNode(loop: RaftLoop): Promise<void> {
    return loop.stop();
  }

  protected onExit(): void {
    this.runtime.halt();
  }

  machine(group: number): RecordingMachine {
    const machine = this.machines.get(group);
    if (machine === undefined) throw new Error(`node ${this.id} has no group ${group}`);
    return machine;
  }

  leads(group: number): boolean {
    return this.isUp && this.groups.hasGroup(group) && this.groups.status(group).role === 'leader';
  }
}

/**
 * The test cluster for the Raft loop alone, below transports and storage: tests can delay, drop and inspect single
 * frames and log batches. Each computer is named by its node id.
 */
export class RaftWorld extends VirtualCluster<RaftWorldNode> {
  readonly network = new DirectNetwork(this.virtual.createRuntime());
  readonly options: RaftWorldOptions;
  protected override readonly deadlineMs = 30_000;

  constructor(options: RaftWorldOptions = {}) {
    super(options.seed);
    this.options = options;
  }

  /** Nodes 1 to `count`, all of them initial voters of each of `groups`. */
  static async of(count: number, groups: readonly number[], options: RaftWorldOptions = {}): Promise<RaftWorld> {
    const world = new RaftWorld(options);
    const founders = Array.from({ length: count }, (_, at) => at + 1);
    for (const id of founders) {
      await world.node(id).start(groups.map((group) => ({ group, incarnation: 0, founders })));
    }
    return world;
  }

  /** Makes `id` the leader of the group, by a forced election. */
  async elect(id: number, group: number): Promise<RaftWorldNode> {
    const node = this.node(id);
    node.groups.campaign(group);
    await this.until(
      () =>
        node.leads(group) &&
        this.running.every((other) => !other.groups.hasGroup(group) || other.groups.status(group).leader === id),
    );
    return node;
  }

  protected createComputer(name: string): RaftWorldNode {
    return new RaftWorldNode(this, name);
  }

  /** A node whose loop has failed leads nothing, whatever its groups still say. */
  protected replicasOn({ running, groups, failures }: RaftWorldNode): readonly GroupStatus[] {
    return running === undefined || failures.length > 0 ? [] : groups.statuses();
  }
}
