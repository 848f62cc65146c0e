import type { FlotillaError } from '@flotilla/errors';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { openStorage } from '@flotilla/storage';
import { MemoryFiles } from '@flotilla/storage/memory';
import { MemoryNetwork } from '@flotilla/transport/memory';
import { RaftNode, type RaftNodeOptions } from '../../src/index.js';
import { RecordingMachine } from './recording-machine.js';

/** The addresses of members, by id. */
export const membersOf = (...ids: number[]): Map<number, string> => new Map(ids.map((id) => [id, `mem://m${id}:1`]));

/** RaftNodes in virtual time, each with a folder that is found by its name. */
export class RaftNodes {
  readonly world = new VirtualWorld({ seed: 4 });
  readonly network = new MemoryNetwork({ runtime: this.world.createRuntime(), latency: 1 });
  readonly folders = new Map<string, MemoryFiles>();
  /** What `onFailed` got, by member. */
  readonly failures = new Map<number, FlotillaError>();

  async start(id: number, { folder = `${id}`, ...options }: Partial<RaftNodeOptions> & { folder?: string } = {}) {
    const runtime = this.world.createRuntime();
    const files = this.folders.get(folder) ?? new MemoryFiles();
    this.folders.set(folder, files);
    const node = new RaftNode({
      id,
      members: membersOf(1, 2, 3),
      storage: await this.world.settle(openStorage({ files, runtime, segmentBytes: 65_536 })),
      transports: [this.network.transport(`m${id}`, { runtime })],
      stateMachine: new RecordingMachine(),
      runtime,
      onFailed: (error) => this.failures.set(id, error),
      ...options,
    });
    await this.world.settle(node.start());
    return node;
  }

  async startAll(ids: number[], options: (id: number) => Parameters<RaftNodes['start']>[1] = () => ({})) {
    const nodes: RaftNode[] = [];
    for (const id of ids) nodes.push(await this.start(id, { members: membersOf(...ids), ...options(id) }));
    return nodes;
  }

  async stop(...nodes: RaftNode[]): Promise<void> {
    await this.world.settle(Promise.all(nodes.map((node) => node.stop())));
  }
}
