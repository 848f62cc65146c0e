// The core of every cluster that runs in one process: LocalCluster, the simulator, and the tests of all packages.
import type { GroupStatus } from '@flotilla/cluster';
import type { Survival } from '@flotilla/storage/memory';

/** The disk of a node. It outlives the node's processes. */
export interface NodeDisk {
  /** No later write of the current process reaches the disk. `survival` decides which unsynced data remains. */
  crash(survival: Survival): void;
  /** Closes the storage that the current process opened. */
  close(): Promise<void>;
}

/** What the peers of a crashed node observe: a connection reset, or no response. */
export interface CrashOptions {
  readonly peers?: 'reset' | 'silence';
}

/** Options for `InProcessNode`. */
export interface InProcessNodeOptions<Disk extends NodeDisk> {
  readonly name: string;
  /** The host name on the network (default: `name`). */
  readonly host?: string;
  readonly network: { crash(host: string, options: CrashOptions): void };
  readonly disk: Disk;
}

/** How a process ended. */
export type ProcessExit = 'stopped' | 'killed' | 'power';

interface Process<Node> {
  /** Set once the node listens. */
  node?: Node | undefined;
  stopping?: Promise<void>;
}

/** A computer with a disk and at most one process, which can stop, crash and restart. A subclass says what it runs. */
export abstract class InProcessNode<Node, Disk extends NodeDisk = NodeDisk> {
  readonly name: string;
  readonly disk: Disk;
  readonly #host: string;
  readonly #network: InProcessNodeOptions<Disk>['network'];
  #process: Process<Node> | undefined;

  constructor({ name, host = name, network, disk }: InProcessNodeOptions<Disk>) {
    this.name = name;
    this.disk = disk;
    this.#host = host;
    this.#network = network;
  }

  /** Where the node listens. */
  get address(): string {
    return addressOf(this.#host);
  }

  /** Whether there is a process. It may still be starting, be paused, or have failed. */
  get isUp(): boolean {
    return this.#process !== undefined;
  }

  /** The node that runs here; undefined while it is down or does not listen yet. */
  get running(): Node | undefined {
    return this.#process?.node;
  }

  /** The node that runs here. @throws {Error} while it is down or does not listen yet */
  get node(): Node {
    const node = this.running;
    if (node === undefined) throw new Error(`${this.name} is down, or does not listen yet`);
    return node;
  }

  /** Stops the node gracefully and closes its storage. Does nothing while it is down or starting. */
  async stop(): Promise<void> {
    const process = this.#process;
    if (process?.node === undefined) return;
    await (process.stopping ??= this.#stop(process, process.node));
  }

  /** Kills the process. Peers see its connections close, and all writes survive. */
  kill(): void {
    this.#crash('killed', 'process', 'reset');
  }

  /** Cuts the power. By default peers are not notified. `survival` decides which unsynced data remains. */
  powerCut(survival: Survival, options: CrashOptions = {}): void {
    this.#crash('power', survival, options.peers ?? 'silence');
  }

  /**
   * Starts a process, unless there is one. If `open` rejects, the computer is down again. If it resolves to undefined,
   * the process stays up without a node.
   */
  protected async startProcess(open: () => Promise<Node | undefined>): Promise<void> {
    if (this.isUp) return;
    const process: Process<Node> = {};
    this.#process = process;
    try {
      process.node = await open();
    } catch (error) {
      if (this.#process === process) this.#process = undefined;
      throw error;
    }
  }

  /** Stops what the process runs. */
  protected abstract stopNode(node: Node): Promise<void>;

  /** Called when the process has ended. After a crash, it must keep the process from doing anything more. */
  protected abstract onExit(how: ProcessExit): void;

  async #stop(process: Process<Node>, node: Node): Promise<void> {
    try {
      await this.stopNode(node);
      await this.disk.close();
    } finally {
      if (this.#process === process) {
        this.#process = undefined;
        this.onExit('stopped');
      }
    }
  }

  #crash(how: ProcessExit, survival: Survival, peers: 'reset' | 'silence'): void {
    if (!this.isUp) return;
    this.#process = undefined;
    this.onExit(how);
    this.#network.crash(this.#host, { peers });
    this.disk.crash(survival);
  }
}

/** The part of a replica's status that identifies a leader. */
export type ReplicaRole = Pick<GroupStatus, 'group' | 'role' | 'term'>;

/** The computers of a cluster, by name. */
export abstract class InProcessCluster<Computer extends InProcessNode<unknown>> {
  protected readonly computers: Map<string, Computer> = new Map();

  /** All computers by name, in order of creation. */
  get nodes(): ReadonlyMap<string, Computer> {
    return this.computers;
  }

  /** The names of all computers, in order of creation. */
  get names(): readonly string[] {
    return [...this.computers.keys()];
  }

  /** @throws {Error} for an unknown name */
  node(name: string): Computer {
    const computer = this.computers.get(name);
    if (computer === undefined) throw new Error(`there is no computer ${name}; there are ${this.names.join(', ')}`);
    return computer;
  }

  /** The computer that claims to lead a group in the highest term. */
  leader(group: number): Computer | undefined {
    let leader: Computer | undefined;
    let highest = -1;
    for (const computer of this.computers.values()) {
      for (const status of this.replicasOn(computer)) {
        if (status.group !== group || status.role !== 'leader' || status.term <= highest) continue;
        leader = computer;
        highest = status.term;
      }
    }
    return leader;
  }

  /** The replicas that run on a computer; none while it is down. */
  protected abstract replicasOn(computer: Computer): readonly ReplicaRole[];
}

/** The address of a host on the memory network. */
export function addressOf(host: string): string {
  return `mem://${host}:1`;
}
