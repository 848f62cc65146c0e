import {
  ALL_KEYS,
  type Command,
  type CommandAnswer,
  encodeCommand,
  putOperation,
  rangeOperation,
} from '@flotilla/protocol/internal';
import { encodeSessionEnvelope } from '@flotilla/wire';
import { delay } from '@flotilla/runtime';
import { KvWorld, type KvWorldNode } from './kv-world.js';
import { RawClient } from './raw-client.js';

export const TTL_MS = 5_000;
export const KEY = new Uint8Array([1]);
const bare = (command: Uint8Array): Uint8Array => encodeSessionEnvelope({ kind: 'bare', command });

/** Three nodes of which one leads group 1, and a client that asks that one. */
export class LeaseWorld {
  readonly world: KvWorld;
  readonly client: RawClient;

  private constructor(world: KvWorld) {
    this.world = world;
    this.client = new RawClient(world);
  }

  static async start(seed: number): Promise<LeaseWorld> {
    const world = new KvWorld({
      seed,
      config: { numGroups: 1 },
    });
    await world.startCluster('a', 'b', 'c');
    return new LeaseWorld(world);
  }

  get leader(): KvWorldNode {
    return this.world.leader(1) as KvWorldNode;
  }

  async write(operation: Command['operation']): Promise<CommandAnswer['answer'] | undefined> {
    const command = encodeCommand({ keyspace: 1, operation });
    return (await this.world.settle(this.client.propose(this.leader, 1, bare(command))))?.answer;
  }

  async read(operation: Command['operation']): Promise<CommandAnswer['answer']> {
    const command = encodeCommand({ keyspace: 1, operation });
    return (await this.world.settle(this.client.read(this.leader, 1, 'linearizable', command))).answer;
  }

  keepAlive(...leases: number[]): Promise<CommandAnswer['answer']> {
    return this.read({ kind: 'leaseKeepAlive', leases });
  }

  async isThere(): Promise<boolean> {
    const answer = await this.read(rangeOperation(ALL_KEYS));
    return answer.kind === 'range' && answer.count > 0;
  }

  pass(ms: number): Promise<void> {
    return this.world.settle(delay(this.client.runtime, ms), ms + 1_000);
  }

  async leased(lease: number, ttlMs: number = TTL_MS): Promise<void> {
    await this.write({ kind: 'leaseGrant', lease, ttlMs });
    await this.write(putOperation(KEY, KEY, { lease }));
  }

  async remainingMs(lease: number): Promise<number | undefined> {
    const answer = await this.read({ kind: 'leaseList', lease });
    return answer.kind === 'leaseList' ? answer.leases[0]?.remainingMs : undefined;
  }

  get now(): number {
    return this.client.runtime.now();
  }

  get entries(): number {
    return this.leader.node.groupStatus(1).appliedIndex;
  }

  /** Repeats a disturbance until the key is gone, for a minute at most. Resolves to the time that this took. */
  async lifeUnder(disturb: () => Promise<void>): Promise<number> {
    const begun = this.now;
    while (this.now - begun < 60_000 && (await this.isThere())) await disturb();
    return this.now - begun;
  }

  async restartAll(downMs: number = 0): Promise<void> {
    for (const node of this.world.all) node.crash('none');
    await this.pass(downMs);
    for (const node of this.world.all) await node.start();
    await this.world.until(() => this.leader !== undefined);
  }

  /** Makes another node the leader. */
  async changeLeader(how: 'crash' | 'transfer'): Promise<void> {
    const old = this.leader;
    if (how === 'crash') old.crash('none');
    else {
      const to = this.world.all.find((node) => node !== old) as KvWorldNode;
      await this.world.settle(old.node.transfer(1, to.node.nodeId));
    }
    await this.world.until(() => this.leader !== undefined && this.leader !== old);
    if (how === 'crash') await old.start();
  }
}
