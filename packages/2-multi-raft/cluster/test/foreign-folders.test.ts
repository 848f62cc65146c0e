import { utf8Encode } from '@flotilla/bytes/internal';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { type NodeStorage, openStorage } from '@flotilla/storage';
import { MemoryFiles } from '@flotilla/storage/memory';
import { MemoryNetwork } from '@flotilla/transport/memory';
import { describe, expect, test } from 'vitest';
import { ClusterNode, MultiRaft, RaftNode } from '../src/index.js';
import { RecordingMachine } from './world/recording-machine.js';

const ADDRESS = 'mem://a:1';

/** One computer, whose folder is opened by different kinds of node in turn. */
class Computer {
  readonly world = new VirtualWorld({ seed: 3 });
  readonly runtime = this.world.createRuntime();
  readonly files = new MemoryFiles();
  readonly #network = new MemoryNetwork({ runtime: this.runtime });

  async parts() {
    const storage: NodeStorage = await this.world.settle(openStorage({ files: this.files, runtime: this.runtime }));
    return { storage, transports: [this.#network.transport('a', { runtime: this.runtime })], runtime: this.runtime };
  }

  async raftNode(): Promise<RaftNode> {
    const members = new Map([[1, ADDRESS]]);
    const node = new RaftNode({ id: 1, members, stateMachine: new RecordingMachine(), ...(await this.parts()) });
    await this.world.settle(node.start());
    return node;
  }

  async clusterNode(): Promise<ClusterNode> {
    const config = { listen: [ADDRESS], seeds: [ADDRESS], founders: 1, numGroups: 1 };
    const parts = await this.parts();
    return this.world.settle(ClusterNode.start({ config, stateMachine: () => new RecordingMachine(), ...parts }));
  }
}

describe('a data folder of another kind of node', () => {
  test('a ClusterNode rejects the folder of a RaftNode and leaves its data intact', async () => {
    const computer = new Computer();
    const { world } = computer;
    const node = await computer.raftNode();
    await world.settle(node.propose(utf8Encode('x')));
    await world.settle(node.stop());
    await expect(computer.clusterNode()).rejects.toMatchObject({
      code: 'InvalidConfig',
      message: expect.stringContaining('RaftNode'),
    });
    const again = await computer.raftNode();
    expect((await world.settle(again.propose(utf8Encode('y')))).index).toBeGreaterThan(2);
    await world.settle(again.stop());
  });

  test('RaftNode and MultiRaft reject the folder of a ClusterNode', async () => {
    const computer = new Computer();
    const { world } = computer;
    const node = await computer.clusterNode();
    await world.settle(node.whenReady());
    await world.settle(node.stop());
    const refusal = { code: 'InvalidConfig', message: expect.stringContaining('ClusterNode') };
    await expect(computer.raftNode()).rejects.toMatchObject(refusal);
    const parts = await computer.parts();
    const members = new Map([[1, ADDRESS]]);
    const many = new MultiRaft({ id: 1, members, stateMachine: () => new RecordingMachine(), ...parts });
    await expect(world.settle(many.start())).rejects.toMatchObject(refusal);
  });

  test('storage must be passed in exactly one way', async () => {
    const computer = new Computer();
    const { storage, ...parts } = await computer.parts();
    const options = { config: { listen: [ADDRESS] }, stateMachine: () => new RecordingMachine(), ...parts };
    const refusal = { code: 'InvalidArgument', details: { argument: 'storage' } };
    await expect(ClusterNode.start(options)).rejects.toMatchObject(refusal);
    await expect(ClusterNode.start({ ...options, storage, catalog: storage.catalog })).rejects.toMatchObject(refusal);
  });
});
