import { MultiRaft } from '@flotilla/cluster';
import { systemRuntime as runtime } from '@flotilla/runtime/system';
import { openNodeStorage } from '@flotilla/storage-node';
import { webSocketTransport } from '@flotilla/transport-ws';
import { type Load, runLoad } from '../figures/load.js';
import { EmptyMachine } from './empty-machine.js';

/** The setup of one node. Its id is its one-based position in `addresses`. */
export interface MemberPlan {
  readonly id: number;
  readonly addresses: readonly string[];
  readonly folder: string;
  readonly leavesCommandsUnchanged: boolean;
}

const COMMAND = new Uint8Array(256).fill(7);

/** A MultiRaft node on a real disk and real sockets, with the calls that the benchmark needs. */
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
    const { id, addresses, folder, leavesCommandsUnchanged } = this.#plan;
    this.#started = new MultiRaft({
      id,
      members: new Map(addresses.map((address, at) => [at + 1, address])),
      storage: await openNodeStorage({ folder, runtime }),
      transports: [webSocketTransport({ runtime })],
      stateMachine: () => new EmptyMachine(leavesCommandsUnchanged),
    });
    await this.#started.start();
  }

  /** Founds the groups from 1 to `count`, and waits for their leaders. */
  async found(count: number, voters: readonly number[]): Promise<void> {
    const groups = Array.from({ length: count }, (_, at) => at + 1);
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
}
