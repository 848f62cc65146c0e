import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePorts, temporaryFolder } from '@flotilla/fleet';
import type { Load } from '../figures/load.js';
import { Remote } from '../processes/remote.js';
import type { MemberNode } from './member-node.js';

const PROGRAM = fileURLToPath(new URL('./groups/member.js', import.meta.url));
const VOTERS = [1, 2, 3];

/** The rate of all nodes together, and the highest p99 among them. */
export type GroupsLoad = Pick<Load, 'perSecond' | 'p99'>;

/** Three processes with one MultiRaft node each, and their temporary folder. */
export class Members implements AsyncDisposable {
  readonly folder: string;
  readonly #processes: readonly Remote<MemberNode>[];

  private constructor(folder: string, ports: readonly number[], leavesCommandsUnchanged: boolean) {
    this.folder = folder;
    const addresses = ports.map((port) => `ws://127.0.0.1:${port}`);
    this.#processes = VOTERS.map((id) =>
      Remote.start<MemberNode>([
        PROGRAM,
        JSON.stringify({ id, addresses, folder: join(folder, String(id)), leavesCommandsUnchanged }),
      ]),
    );
  }

  /** Starts the nodes, and founds `groups` groups with the ids from 1. */
  static async start(groups: number, leavesCommandsUnchanged: boolean): Promise<Members> {
    const members = new Members(
      (await temporaryFolder()).path,
      await freePorts(VOTERS.length),
      leavesCommandsUnchanged,
    );
    await members.#onEach((member) => member.call('start'));
    await members.#onEach((member) => member.call('found', groups, VOTERS));
    return members;
  }

  #onEach<T>(call: (member: Remote<MemberNode>) => Promise<T>): Promise<T[]> {
    return Promise.all(this.#processes.map(call));
  }

  /** Keeps `clients` proposals in flight at the leaders of `groups`, until `end` resolves. */
  async load(groups: readonly number[], clients: number, end: Promise<unknown>): Promise<GroupsLoad> {
    const [loads] = await Promise.all([
      this.#onEach((member) => member.call('load', groups, clients / groups.length)),
      end.then(() => this.#onEach((member) => member.call('endLoad'))),
    ]);
    return {
      perSecond: loads.reduce((sum, load) => sum + (load?.perSecond ?? 0), 0),
      p99: Math.max(...loads.map((load) => load?.p99 ?? 0)),
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#onEach((member) => member.kill());
    await rm(this.folder, { recursive: true, force: true });
  }
}
