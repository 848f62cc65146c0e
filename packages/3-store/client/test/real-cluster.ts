import { ClusterRecovery } from '@flotilla/cluster/internal';
import { groupsWithSessions } from '@flotilla/kv/internal/endpoint';
import { uniformDelay } from '@flotilla/transport/memory';
import { KvWorld, type KvWorldNode, type KvWorldOptions } from '../../kv/test/kv-world.js';
import { type ClientOptions, FlotillaAdmin, FlotillaClient } from '../src/internal.js';

const NAMES = ['n1', 'n2', 'n3'];

/** The key-value test cluster with three nodes, and real clients. */
export class RealCluster extends KvWorld {
  readonly seeds: readonly string[] = NAMES.map((name) => this.node(name).address);
  protected override readonly deadlineMs = 300_000;

  static async start(options: KvWorldOptions = {}): Promise<RealCluster> {
    const config = { numGroups: 3, ...options.config };
    const cluster = new RealCluster({ latency: uniformDelay(0.2, 2), ...options, config });
    await cluster.startCluster(...NAMES);
    await cluster.allSettled();
    return cluster;
  }

  /** Lets another node join, and waits until it is ready. */
  async add(name: string): Promise<KvWorldNode> {
    const node = this.node(name);
    await node.start({ seeds: this.seeds });
    await this.allReady(node);
    return node;
  }

  /** Waits until every group, including group 0, has a leader and three voters. */
  allSettled(): Promise<void> {
    return this.until(() => this.settled(3) && this.leader(0)?.node.groupStatus(0).members.length === 3);
  }

  /** Makes a crashed node the whole cluster, and starts it. Each group skips `skipped` revisions. */
  async recover(node: KvWorldNode, skipped: number): Promise<void> {
    const runtime = this.virtual.createRuntime();
    const storage = await node.disk.open(runtime);
    const groups = groupsWithSessions();
    const recovery = await ClusterRecovery.open({ storage, runtime, stateMachine: groups.stateMachine });
    await recovery.recover({
      replayed: (group) => {
        const store = groups.machine(group)?.store;
        if (skipped > 0) store?.skipTo(store.revision + skipped);
      },
    });
    await node.disk.close();
    await node.launch();
  }

  connect(options: Partial<ClientOptions> = {}): Promise<FlotillaClient> {
    return this.settle(FlotillaClient.connect({ ...this.#clientOptions(), ...options }));
  }

  admin(): FlotillaAdmin {
    return FlotillaAdmin.open(this.#clientOptions());
  }

  #clientOptions(): Pick<ClientOptions, 'endpoints' | 'runtime' | 'transports'> {
    const runtime = this.virtual.createRuntime();
    return { endpoints: this.seeds, runtime, transports: [this.network.transport(this.nextClientName(), { runtime })] };
  }
}
