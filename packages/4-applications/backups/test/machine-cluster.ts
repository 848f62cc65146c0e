// A cluster of state machines over bytes with automatic backups, in virtual time.
import { utf8Encode } from '@flotilla/bytes/internal';
import { FlotillaClient } from '@flotilla/client';
import { type ClusterNode, type PinnedSnapshot, SessionStateMachine } from '@flotilla/cluster';
import { startKvNode } from '@flotilla/kv/endpoint';
import { vshardOfKey } from '@flotilla/routing';
import { delay, type Runtime } from '@flotilla/runtime';
import { uniformDelay } from '@flotilla/transport/memory';
import { DiskMachine, MachineDisk } from '../../../2-multi-raft/cluster/test/world/disk-machine.js';
import { RecordingMachine } from '../../../2-multi-raft/cluster/test/world/recording-machine.js';
import { type ComputerOptions, TestCluster, TestNode } from '../../../5-proof/testing/test/test-cluster.js';
import {
  AutomaticBackups,
  type BackupPlace,
  listPoints,
  MachineBackups,
  type MemberSource,
  openPoint,
  OUTPUT_LIMITS,
  retentionOf,
  type SpoolFile,
} from '../src/internal.js';
import { memoryPlace, signal } from './memory-place.js';

/** A command is the vShard of its key, a colon, and the key. */
class ForkingMachine extends RecordingMachine {
  override fork({ vshards }: { readonly vshards: readonly number[] }): PinnedSnapshot {
    const child = new RecordingMachine();
    child.applied = this.applied.filter(({ text }) => vshards.includes(Number.parseInt(text, 10)));
    this.applied = this.applied.filter((applied) => !child.applied.includes(applied));
    return child.snapshot();
  }
}

class SplittingDiskMachine extends DiskMachine {
  readonly #runtime: Runtime;

  constructor(disk: MachineDisk, runtime: Runtime) {
    super(disk);
    this.#runtime = runtime;
  }

  /** It is slow enough for a backup to meet it. */
  async dropVshard(vshard: number): Promise<boolean> {
    await delay(this.#runtime, 10);
    this.state.applied = this.state.applied.filter(({ text }) => Number.parseInt(text, 10) !== vshard);
    return false;
  }
}

export class Member extends TestNode {
  readonly machineDisk = new MachineDisk();
  source!: MemberSource;
  backups!: AutomaticBackups;
  /** The spool files that the running process has open. */
  spools = new Set<SpoolFile>();
  readonly #cluster: MachineCluster;

  constructor(cluster: MachineCluster, name: string) {
    super(cluster, name);
    this.#cluster = cluster;
  }

  protected async startNode({ config, runtime, storage, transport }: ComputerOptions): Promise<ClusterNode> {
    const { place, isOnDisk } = this.#cluster;
    this.spools = new Set();
    const machines = new MachineBackups({ runtime, tools: place.tools, openSpool: async () => this.#newSpool() });
    const { node } = await startKvNode({
      config,
      runtime,
      transports: [transport],
      storage: Object.defineProperty(storage, 'machineFolders', { value: this.machineDisk }),
      stateMachine: () =>
        new SessionStateMachine(isOnDisk ? new SplittingDiskMachine(this.machineDisk, runtime) : new ForkingMachine()),
      metadataStateMachine: () => machines.newRecordMachine(),
      adminOnly: true,
    });
    this.source = machines.serve(node);
    return node;
  }

  /** Points are taken on request. */
  async startBackups(stop: AbortSignal = signal): Promise<void> {
    const [{ place, network, events }, { node, runtime, source }] = [this.#cluster, this];
    const transports = [network.transport(`client-${this.name}`, { runtime })];
    const client = await FlotillaClient.connect({ endpoints: [this.address], transports, runtime });
    this.backups = new AutomaticBackups(
      { place, everyMs: 3_600_000, retention: retentionOf(7), limits: OUTPUT_LIMITS },
      {
        member: async () => ({ client, nodeId: node.nodeId }),
        ownPages: async () => undefined,
        source,
        runtime,
        software: 'test',
        log: (_, event) => void events.push(event),
      },
    );
    void this.backups.run(stop);
  }

  #newSpool(): SpoolFile {
    const [chunks, { spools }] = [new Map<number, Uint8Array>(), this];
    let size = 0;
    const file: SpoolFile = {
      async append(bytes) {
        chunks.set(size, bytes.slice());
        size += bytes.length;
      },
      read: async (offset) => chunks.get(offset)!,
      close: async () => void spools.delete(file),
    };
    spools.add(file);
    return file;
  }
}

export class MachineCluster extends TestCluster<Member> {
  readonly memory = memoryPlace();
  readonly place: BackupPlace = this.memory.place;
  readonly clock = this.virtual.createRuntime();
  readonly events: string[] = [];
  readonly isOnDisk: boolean;

  constructor(isOnDisk: boolean, seed: number = 1) {
    super({ seed, config: { numGroups: 4 }, latency: uniformDelay(1, 15) });
    this.isOnDisk = isOnDisk;
  }

  /** Starts three members, and waits for the first point. */
  async begin(stop?: AbortSignal): Promise<this> {
    await this.startCluster('a', 'b', 'c');
    await this.until(() => this.settled(3) && this.leaderCounts().values().every(Boolean));
    for (const member of this.all) await this.settle(member.startBackups(stop));
    await this.until(() => this.events.includes('backup.stored'));
    return this;
  }

  get writer(): Member | undefined {
    return this.running.find(({ backups }) => backups.report().isWriter);
  }

  takePoint(): ReturnType<AutomaticBackups['takePoint']> {
    return this.settle(this.writer!.backups.takePoint(signal), 300_000);
  }

  write(member: Member, key: string): Promise<unknown> {
    const command = utf8Encode(`${vshardOfKey(key)}:${key}`);
    return member.node.call(key, command, { timeoutMs: 120_000 });
  }

  /** Writes the keys `NAME-1`, `NAME-2` and so on, each after the last was acknowledged. They are in all groups. */
  chain(member: Member, name: string): { readonly name: string; acknowledged: number; longestMs: number } {
    const chain = { name, acknowledged: 0, longestMs: 0 };
    void (async () => {
      for (;;) {
        const startedAt = this.clock.now();
        await this.write(member, `${name}-${chain.acknowledged + 1}`);
        chain.acknowledged++;
        chain.longestMs = Math.max(chain.longestMs, this.clock.now() - startedAt);
        await delay(this.clock, 5);
      }
    })();
    return chain;
  }

  /** The keys in each listed point, the oldest point first. */
  async storedKeys(): Promise<string[][]> {
    const options = { nowMs: this.clock.wallClock(), signal };
    const points: string[][] = [];
    for (const { timeMs } of await listPoints(this.place, options)) {
      const keys: string[] = [];
      for (const state of (await openPoint(this.place, { ...options, atMs: timeMs })).machines!.states) {
        const machine = new RecordingMachine();
        await new SessionStateMachine(machine).restore(state.read());
        keys.push(...machine.texts.map((text) => text.slice(text.indexOf(':') + 1)));
      }
      points.push(keys);
    }
    return points;
  }

  protected createComputer(name: string): Member {
    return new Member(this, name);
  }
}
