import type { FlotillaError } from '@flotilla/errors';
import { MemoryFiles } from '@flotilla/storage/memory';
import { MemoryNetwork } from '@flotilla/transport/memory';
import type { ReplicaRole } from '../../../../5-proof/testing/src/in-process-cluster.js';
import { type ProcessResources, VirtualCluster, VirtualNode } from '../../../../5-proof/testing/test/test-cluster.js';
import { type MultiRaft, RaftNode, type RaftNodeOptions } from '../../src/index.js';
import { RecordingMachine } from './recording-machine.js';

/** The addresses of members, by id. */
export const membersOf = (...ids: number[]): Map<number, string> => new Map(ids.map((id) => [id, `mem://${id}:1`]));

/** The test cluster for nodes whose members the caller lists. Each computer is named by its node id. */
export class StaticCluster<Node extends RaftNode | MultiRaft> extends VirtualCluster<VirtualNode<Node>> {
  readonly network = new MemoryNetwork({ runtime: this.virtual.createRuntime(), latency: 1 });

  /** Creates the node of a computer and starts it. */
  run(id: number, create: (resources: ProcessResources) => Node | Promise<Node>): Promise<Node> {
    const starting = this.node(id).run(async (resources) => {
      const node = await create(resources);
      await node.start();
      return node;
    });
    return this.settle(starting);
  }

  async stopAll(): Promise<void> {
    for (const computer of this.all) await computer.stop();
  }

  protected createComputer(name: string): VirtualNode<Node> {
    return new VirtualNode(this, name);
  }

  protected replicasOn({ running }: VirtualNode<Node>): readonly ReplicaRole[] {
    if (running === undefined) return [];
    return running instanceof RaftNode ? [{ ...running.status(), group: 1 }] : running.statuses();
  }
}

/** `RaftNode`s whose data folders have names, so that a node can be given the wrong one. */
export class RaftNodes extends StaticCluster<RaftNode> {
  readonly folders = new Map<string, MemoryFiles>();
  /** The errors passed to `onFailed`, by member. */
  readonly failures = new Map<number, FlotillaError>();

  constructor() {
    super(4);
  }

  start(id: number, { folder = `${id}`, ...options }: Partial<RaftNodeOptions> & { folder?: string } = {}) {
    const files = this.folders.get(folder) ?? new MemoryFiles();
    this.folders.set(folder, files);
    this.node(id).files = files;
    return this.run(
      id,
      ({ runtime, storage, transport }) =>
        new RaftNode({
          id,
          members: membersOf(1, 2, 3),
          storage,
          transports: [transport],
          stateMachine: new RecordingMachine(),
          runtime,
          onFailed: (error) => this.failures.set(id, error),
          ...options,
        }),
    );
  }

  async startAll(ids: number[], options: (id: number) => Parameters<RaftNodes['start']>[1] = () => ({})) {
    const nodes: RaftNode[] = [];
    for (const id of ids) nodes.push(await this.start(id, { members: membersOf(...ids), ...options(id) }));
    return nodes;
  }
}
