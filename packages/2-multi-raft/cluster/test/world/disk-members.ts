import { utf8Encode } from '@flotilla/bytes/internal';
import { expect } from 'vitest';
import { RaftNode, type RaftNodeOptions } from '../../src/index.js';
import { DiskMachine, machineDisks } from './disk-machine.js';
import { membersOf, StaticCluster } from './raft-nodes.js';

export const policy = { entriesMax: 10, bytesMax: 1e6, keepEntries: 2, keepBytes: 1e6 };

/** Three members with machines on disk. Member 1 leads. */
export class Members extends StaticCluster<RaftNode> {
  readonly disk = machineDisks();
  readonly failures: string[] = [];
  readonly written: string[] = [];

  static async started(options: () => Partial<RaftNodeOptions> = () => ({})): Promise<Members> {
    const world = new Members();
    for (const id of [1, 2, 3]) await world.start(id, options());
    const { node } = await world.awaitLeader(1);
    if (node.id !== 1) await world.settle(node.transferLeadership(1));
    await world.write(3);
    return world;
  }

  start(id: number, options: Partial<RaftNodeOptions> = {}): Promise<RaftNode> {
    return this.run(
      id,
      ({ runtime, storage, transport }) =>
        new RaftNode({
          id,
          members: membersOf(1, 2, 3),
          storage: { ...storage, machineFolders: this.disk(id) },
          transports: [transport],
          stateMachine: new DiskMachine(this.disk(id)),
          exactlyOnce: true,
          snapshotting: { policy, chunkBytes: 10_000, bytesPerSecond: 100_000 },
          runtime,
          onFailed: ({ message }) => this.failures.push(message),
          ...options,
        }),
    );
  }

  async write(count: number): Promise<void> {
    for (let at = 0; at < count; at++) {
      const text = `command ${this.written.length}`;
      await this.settle(this.node(1).node.call(utf8Encode(text)));
      this.written.push(text);
    }
    await this.virtual.advance(200);
  }

  /** Stops member 3, and writes until it needs a snapshot. */
  async leaveBehind(): Promise<void> {
    await this.node(3).stop();
    await this.write(25);
  }

  async caughtUp(id: number): Promise<void> {
    await this.until(() => this.failures.length > 0 || this.disk(id).texts().length >= this.written.length);
    await this.virtual.advance(200);
    expect(this.failures).toEqual([]);
    expect(this.disk(id).texts()).toEqual(this.written);
  }

  /** The snapshots of the data group on all disks. */
  get snapshotFiles(): string[] {
    return this.all.flatMap(({ files }) => files.paths().filter((path) => path.endsWith('.snapshot')));
  }

  /** Starts member 3, and returns why it does not run. */
  async refusal(): Promise<string> {
    const outcome = await this.start(3).catch((error: unknown) => error);
    return outcome instanceof Error ? outcome.message : this.failures.join();
  }
}
