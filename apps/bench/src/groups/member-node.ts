import { setTimeout as delay } from 'node:timers/promises';
import { MultiRaft, type MultiRaftOptions } from '@flotilla/cluster';
import { until } from '@flotilla/fleet';
import { systemRuntime as runtime } from '@flotilla/runtime/system';
import { openNodeStorage } from '@flotilla/storage-node';
import { webSocketTransport } from '@flotilla/transport-ws';
import { CoreGroup } from '../core/core-group.js';
import { type Load, runLoad } from '../figures/load.js';
import { cpuSeconds } from '../processes/remote.js';
import { FillerMachine } from './filler-machine.js';
import { receiveCopies, sendCopy } from './plain-copy.js';

const WAIT_MS = 120_000;

/** Overrides of a node's defaults. */
export interface MemberSettings extends Pick<MultiRaftOptions, 'snapshotting'> {
  /** Size of the snapshots of group 1. */
  readonly snapshotMiB?: number;
}

/** The setup of one node. Its id is its one-based position in `addresses`. */
export interface MemberPlan extends MemberSettings {
  readonly id: number;
  readonly addresses: readonly string[];
  readonly folder: string;
}

const COMMAND = new Uint8Array(256).fill(7);
const FILLED_AT_ONCE = 1_000;

/** A MultiRaft node on a real disk and real sockets, with the calls that the benchmarks need. */
export class MemberNode {
  readonly #plan: MemberPlan;
  #started: MultiRaft | undefined;
  #endLoad: (() => void) | undefined;

  constructor(plan: MemberPlan) {
    this.#plan = plan;
  }

  get #node(): MultiRaft {
    if (this.#started === undefined) throw new Error('the node has not started');
    return this.#started;
  }

  async start(): Promise<void> {
    const { id, addresses, folder, snapshotting = {}, snapshotMiB = 0 } = this.#plan;
    this.#started = new MultiRaft({
      id,
      members: new Map(addresses.map((address, at) => [at + 1, address])),
      storage: await openNodeStorage({ folder, runtime }),
      transports: [webSocketTransport({ runtime })],
      stateMachine: (group) => new FillerMachine(group === 1 ? snapshotMiB : 0),
      snapshotting,
    });
    await this.#started.start();
  }

  /** Founds the groups from `first` to `last`, and waits for their leaders. */
  async found(first: number, last: number, voters: readonly number[]): Promise<void> {
    const groups = Array.from({ length: last - first + 1 }, (_, at) => first + at);
    await Promise.all(groups.map((group) => this.#node.addGroup(group, voters)));
    for (const group of groups) await this.#node.whenLeader(group);
  }

  /** Proposes to those of `groups` that this node leads, until `endLoad`. Null if it leads none. */
  async load(groups: readonly number[], clientsPerGroup: number): Promise<Load | null> {
    const node = this.#node;
    const led = groups.filter((group) => node.status(group).role === 'leader');
    if (led.length === 0) return null;
    const end = new Promise<void>((resolve) => (this.#endLoad = resolve));
    const clients = Math.ceil(led.length * clientsPerGroup);
    return await runLoad(clients, end, (number) => node.propose(led[number % led.length] ?? 0, COMMAND));
  }

  endLoad(): void {
    this.#endLoad?.();
  }

  /** Appends entries to group 1, and waits until the disk knows that they are committed. */
  async fill(entries: number): Promise<void> {
    const propose = () => this.#node.propose(1, COMMAND);
    for (let left = entries; left > 0; left -= FILLED_AT_ONCE) {
      await Promise.all(Array.from({ length: Math.min(left, FILLED_AT_ONCE) }, propose));
    }
    await propose();
  }

  /** Waits until an index of group 1 has been applied, or cut from the log. */
  async reached(field: 'appliedIndex' | 'firstIndex', index: number): Promise<void> {
    await until(`${field} is ${index}`, () => this.#node.status(1)[field] >= index, { everyMs: 1, timeoutMs: WAIT_MS });
  }

  join(): Promise<void> {
    return this.#node.joinGroup(1);
  }

  /** Sends a file over the transport of snapshots, if this node leads group 1. */
  async sendCopy(path: string, address: string): Promise<void> {
    if (this.#node.status(1).role === 'leader') await sendCopy(path, address);
  }

  /** Adds a learner to group 1, if this node leads it. */
  async addLearner(node: number): Promise<void> {
    if (this.#node.status(1).role === 'leader') await this.#node.changeMembers(1, [{ addLearner: node }]);
  }

  receiveCopies(): Promise<string> {
    return receiveCopies(`${this.#plan.folder}.copy`);
  }

  async asleep(): Promise<void> {
    await until('all groups sleep', () => this.#node.statuses().every(({ quiescent }) => quiescent), {
      everyMs: 500,
      timeoutMs: WAIT_MS,
    });
  }

  /** The share of one core that this process uses. */
  async cpuShare(seconds: number): Promise<number> {
    const before = cpuSeconds();
    await delay(1_000 * seconds);
    return (cpuSeconds() - before) / seconds;
  }

  /** Bytes of a core with its log in memory, in a group of three that has elected a leader. */
  coreReplicaBytes(groups: number): number {
    const before = this.liveBytes();
    const cores = Array.from({ length: groups }, () => new CoreGroup());
    return (this.liveBytes() - before) / (3 * cores.length);
  }

  /** Bytes of objects and arrays after a garbage collection. */
  liveBytes(): number {
    // The memory of arrays is released during the next collection.
    globalThis.gc?.();
    globalThis.gc?.();
    const { heapUsed, arrayBuffers } = process.memoryUsage();
    return heapUsed + arrayBuffers;
  }
}
