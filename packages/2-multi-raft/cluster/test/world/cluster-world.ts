import { unreachable } from '@flotilla/errors/internal';
import type { Transport } from '@flotilla/transport';
import {
  type ComputerOptions,
  TestCluster,
  type TestClusterOptions,
  TestNode,
} from '../../../../5-proof/testing/test/test-cluster.js';
import { type ClusterEvent, ClusterNode, type ClusterNodeOptions, type StateMachine } from '../../src/index.js';
import { markSharedDisk } from '../../src/internal.js';
import { RecordingMachine } from './recording-machine.js';

/** Options for `ClusterWorld`. */
export interface ClusterWorldOptions extends TestClusterOptions {
  /** Wraps the state machine of each data group. */
  readonly wrap?: (machine: RecordingMachine) => StateMachine;
  /** More options for the node with this name, such as observers. */
  readonly nodeOptions?: (name: string) => Partial<ClusterNodeOptions>;
}

/** A node that records its events and the commands that it applies. */
export class ClusterWorldNode extends TestNode {
  readonly world: ClusterWorld;
  readonly events: ClusterEvent[] = [];
  machines = new Map<number, RecordingMachine>();
  /** Nodes that this one cannot dial, as if it lacked their transport. They can still dial it. */
  cannotDial: readonly ClusterWorldNode[] = [];
  hasSharedDisk = false;
  /** The copy mark of its folder. */
  isCopy = false;

  constructor(world: ClusterWorld, name: string) {
    super(world, name);
    this.world = world;
  }

  eventsNamed<N extends ClusterEvent['name']>(name: N): Extract<ClusterEvent, { name: N }>[] {
    return this.events.filter((event): event is Extract<ClusterEvent, { name: N }> => event.name === name);
  }

  copyMark() {
    return { isCopy: this.isCopy, path: 'mark', set: (isCopy: boolean) => (this.isCopy = isCopy) };
  }

  protected startNode({ config, runtime, storage, transport }: ComputerOptions): Promise<ClusterNode> {
    const { wrap, nodeOptions } = this.world.options;
    this.machines = new Map();
    if (this.hasSharedDisk) markSharedDisk(storage.catalog);
    return ClusterNode.start({
      config,
      transports: [this.#restricted(transport)],
      log: (worker) => storage.log(worker),
      snapshots: storage.snapshots,
      catalog: Object.assign(storage.catalog, { copyMark: this.copyMark() }),
      runtime,
      stateMachine: (group) => {
        const machine = new RecordingMachine();
        this.machines.set(group, machine);
        return wrap?.(machine) ?? machine;
      },
      onEvent: (event) => this.events.push(event),
      ...nodeOptions?.(this.name),
    });
  }

  #restricted(transport: Transport): Transport {
    return {
      schemes: transport.schemes,
      listen: (address, options) => transport.listen(address, options),
      dial: async (address, options) => {
        const isRefused = this.cannotDial.some(({ name }) => address.startsWith(`mem://${name}:`));
        if (isRefused) throw unreachable(address, `no route to ${address}`);
        return transport.dial(address, options);
      },
      close: () => transport.close(),
      [Symbol.asyncDispose]: () => transport[Symbol.asyncDispose](),
    };
  }
}

/** The test cluster with a `RecordingMachine` in each data group. */
export class ClusterWorld extends TestCluster<ClusterWorldNode> {
  readonly options: ClusterWorldOptions;

  constructor(options: ClusterWorldOptions = {}) {
    super(options);
    this.options = options;
  }

  /** Starts a new cluster without one of its seeds, which answers the founder and dies before it has joined. */
  async startWithout(absent: ClusterWorldNode, ...nodes: ClusterWorldNode[]): Promise<void> {
    absent.cannotDial = nodes;
    for (const node of [...nodes, absent]) await node.start();
    await this.until(() => nodes.some(({ node }) => node.clusterId !== undefined));
    absent.crash();
    absent.cannotDial = [];
  }

  protected createComputer(name: string): ClusterWorldNode {
    return new ClusterWorldNode(this, name);
  }
}
