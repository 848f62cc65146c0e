import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePorts, temporaryFolder } from '@flotilla/fleet';
import type { Load } from '../figures/load.js';
import { Remote } from '../processes/remote.js';
import type { MemberNode, MemberSettings } from './member-node.js';

const PROGRAM = fileURLToPath(new URL('./groups/member.js', import.meta.url));
const VOTERS_MAX = 3;
/** More elections at once would time out on a small machine. */
const FOUNDED_AT_ONCE = 1_000;

/** The rate of all nodes together, and the highest p99 among them. */
export type GroupsLoad = Pick<Load, 'perSecond' | 'p99'>;

/** Processes with one MultiRaft node each, and their temporary folder. The first three are the voters. */
export class Members implements AsyncDisposable {
  readonly folder: string;
  readonly #addresses: readonly string[];
  readonly #settings: MemberSettings;
  readonly #processes = new Map<number, Remote<MemberNode>>();
  #groups = 0;

  private constructor(folder: string, ports: readonly number[], settings: MemberSettings) {
    this.folder = folder;
    this.#addresses = ports.map((port) => `ws://127.0.0.1:${port}`);
    this.#settings = settings;
  }

  static async start(count: number, settings: MemberSettings = {}): Promise<Members> {
    const members = new Members((await temporaryFolder()).path, await freePorts(count), settings);
    await Promise.all(members.#addresses.map((_, at) => members.process(at + 1).call('start')));
    return members;
  }

  /** The process of a node. If there is none, a new one is made, whose node has not started. */
  process(id: number): Remote<MemberNode> {
    const plan = { ...this.#settings, id, addresses: this.#addresses, folder: join(this.folder, String(id)) };
    const process = this.#processes.get(id) ?? Remote.start<MemberNode>(['--expose-gc', PROGRAM, JSON.stringify(plan)]);
    this.#processes.set(id, process);
    return process;
  }

  async kill(id: number): Promise<void> {
    await this.#processes.get(id)?.kill();
    this.#processes.delete(id);
  }

  get #voters(): readonly number[] {
    return this.#addresses.slice(0, VOTERS_MAX).map((_, at) => at + 1);
  }

  onVoters<T>(call: (voter: Remote<MemberNode>) => Promise<T>): Promise<T[]> {
    return Promise.all(this.#voters.map((id) => call(this.process(id))));
  }

  /** Founds groups until there are `count`, with the ids from 1. */
  async growTo(count: number): Promise<void> {
    while (this.#groups < count) {
      const first = this.#groups + 1;
      this.#groups = Math.min(count, this.#groups + FOUNDED_AT_ONCE);
      await this.onVoters((voter) => voter.call('found', first, this.#groups, this.#voters));
    }
  }

  /** Keeps `clients` proposals in flight at the leaders of `groups`, until `end` resolves. */
  async load(groups: readonly number[], clients: number, end: Promise<unknown>): Promise<GroupsLoad> {
    const [loads] = await Promise.all([
      this.onVoters((voter) => voter.call('load', groups, clients / groups.length)),
      end.then(() => this.onVoters((voter) => voter.call('endLoad'))),
    ]);
    return {
      perSecond: loads.reduce((sum, load) => sum + (load?.perSecond ?? 0), 0),
      p99: Math.max(...loads.map((load) => load?.p99 ?? 0)),
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#processes.keys()].map((id) => this.kill(id)));
    await rm(this.folder, { recursive: true, force: true });
  }
}
