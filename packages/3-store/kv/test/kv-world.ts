import type { ClusterNode } from '@flotilla/cluster';
import {
  type ComputerOptions,
  TestCluster,
  type TestClusterOptions,
  TestNode,
} from '../../../5-proof/testing/test/test-cluster.js';
import { type KvEndpoint, type KvNodeOptions, startKvNode } from '../src/endpoint.js';
import type { KvGroups } from '../src/index.js';

/** Options for `KvWorld`. */
export interface KvWorldOptions extends TestClusterOptions {
  /** More options for the node with this name, such as a quota. */
  readonly nodeOptions?: (name: string) => Partial<KvNodeOptions>;
}

/** A key-value node with its endpoint for clients. */
export class KvWorldNode extends TestNode {
  groups!: KvGroups;
  endpoint!: KvEndpoint;
  readonly #options: KvWorldOptions;

  constructor(world: KvWorld, name: string) {
    super(world, name);
    this.#options = world.options;
  }

  protected async startNode({ config, runtime, storage, transport }: ComputerOptions): Promise<ClusterNode> {
    const { node, groups, endpoint } = await startKvNode({
      config: { nodeName: this.name, ...config },
      transports: [transport],
      storage,
      runtime,
      ...this.#options.nodeOptions?.(this.name),
    });
    this.groups = groups;
    this.endpoint = endpoint;
    return node;
  }

  protected override async stopNode(node: ClusterNode): Promise<void> {
    await this.endpoint.stop();
    await node.stop();
  }
}

/** The test cluster with a key-value store in each data group. */
export class KvWorld extends TestCluster<KvWorldNode> {
  readonly options: KvWorldOptions;
  #clients = 0;

  constructor(options: KvWorldOptions = {}) {
    super(options);
    this.options = options;
  }

  /** Starts the nodes, and waits until all of them vote in every data group. */
  override async startCluster(...names: string[]): Promise<KvWorldNode[]> {
    const nodes = await super.startCluster(...names);
    await this.until(() => this.settled(names.length));
    return nodes;
  }

  /** A new host name for a client. */
  nextClientName(): string {
    return `client${++this.#clients}`;
  }

  protected createComputer(name: string): KvWorldNode {
    return new KvWorldNode(this, name);
  }
}
