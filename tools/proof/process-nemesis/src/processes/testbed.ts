import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  freePorts,
  leaderOf,
  Servers,
  type ServerStatus,
  type Settings,
  whyBehind,
  whyUnsettled,
} from '@flotilla/fleet';
import type { Prng } from '@flotilla/runtime/virtual';
import { Network } from '../network/network.js';
import { Disk, type DiskKind } from './disk.js';
import { Member } from './member.js';

/** Options for `Testbed`. */
export interface TestbedOptions {
  /** Parent folder of all data. */
  readonly folder: string;
  /** Path of the flotilla program. Default: the one of this repository. */
  readonly program?: string | undefined;
  /** A module that each server loads first. */
  readonly preload?: string | undefined;
  /** Number of members of a healthy cluster. */
  readonly members: number;
  /** Number of additional places for new members. */
  readonly spares: number;
  /** Number of data groups. */
  readonly groups: number;
  readonly disk: DiskKind;
  readonly settings: Settings;
  readonly random: Prng;
}

/** Servers with what the faults need: spare places, disks that can be filled, and proxies between the servers. */
export class Testbed extends Servers<Member> {
  readonly network: Network;
  /** The number of servers that `healthy` expects. Set it after a permanent change of the cluster's size. */
  members: number;
  /** Number of voters per data group in a healthy cluster. */
  readonly replicas: number;

  private constructor(list: Member[], network: Network, { members, groups }: TestbedOptions) {
    super(list, groups);
    this.network = network;
    this.members = members;
    this.replicas = Math.min(3, members);
  }

  /** Creates the places without starting any process. */
  static async create(options: TestbedOptions): Promise<Testbed> {
    const count = options.members + options.spares;
    const [listenPorts, httpPorts] = [await freePorts(count), await freePorts(count)];
    const network = await Network.start(listenPorts, options.random.fork('network'));
    const list: Member[] = [];
    for (const [place, listenPort] of listenPorts.entries()) {
      const folder = join(options.folder, `node-${place + 1}`);
      list.push(
        new Member(place, await Disk.make(join(folder, 'disk'), options.disk), {
          folder,
          ports: [listenPort, httpPorts[place] ?? 0],
          program: options.program,
          nodeFlags: options.preload === undefined ? [] : ['--import', options.preload],
          env: { NEMESIS_DIALS: JSON.stringify(network.dialsOf(place)) },
          settings: { numGroups: options.groups, ...options.settings },
        }),
      );
    }
    return new Testbed(list, network, options);
  }

  /** Starts the first members. */
  bootstrap(): void {
    const first = this.list.slice(0, this.members);
    for (const server of first) server.start({ seeds: first.map(({ listen }) => listen) });
  }

  /** The addresses of the servers with a process, or of all if there is none. */
  override get endpoints(): string[] {
    return this.up.length === 0 ? super.endpoints : this.up.map(({ listen }) => listen);
  }

  /** Under faults, any failure of a status request only means that the server does not answer. */
  override async statuses(): Promise<ServerStatus[]> {
    const asked = this.up.filter(({ isPaused }) => !isPaused).map(async (server) => await server.status());
    return (await Promise.allSettled(asked)).flatMap((answer) => (answer.status === 'fulfilled' ? [answer.value] : []));
  }

  /** The place of the leader of a group, if known. */
  async leaderPlace(group: number): Promise<number | undefined> {
    const leader = leaderOf(await this.statuses(), group);
    return leader && this.serverOf(leader.status).place;
  }

  /** Waits until all members are ready, every group has a leader and its voters, and all voters have caught up. */
  async healthy(timeoutMs: number): Promise<ServerStatus[]> {
    return await this.until('the cluster is healthy', (statuses) => this.#whyUnhealthy(statuses), timeoutMs);
  }

  #whyUnhealthy(statuses: readonly ServerStatus[]): string | undefined {
    if (statuses.length !== this.members) return `${statuses.length} servers are running, expected ${this.members}`;
    const { voters = [], learners = [] } = leaderOf(statuses, 0)?.view ?? {};
    const wanted = Math.min(5, this.members);
    // A fourth voter would not let group 0 survive more failures, so it may stay a learner.
    const isComplete = voters.length + learners.length === wanted && learners.length <= (wanted === 4 ? 1 : 0);
    return (
      whyUnsettled(statuses, this.groups, this.replicas) ??
      (isComplete
        ? whyBehind(statuses, this.groups)
        : `group 0 has voters ${voters.join(' ')} and learners ${learners.join(' ')}`)
    );
  }

  protected override describeCrash(): string | undefined {
    return this.list.flatMap(({ unexpectedExits }) => unexpectedExits)[0];
  }

  /** Kills the remaining processes and unmounts the disks. */
  override async [Symbol.asyncDispose](): Promise<void> {
    await super[Symbol.asyncDispose]();
    for (const server of this.list) server.disk.unmount();
    await this.network[Symbol.asyncDispose]();
  }
}

/** Writes the story of the run to a file, with the time since the start, and passes each line to `print`. */
export function story(folder: string, print: (line: string) => void): (text: string) => void {
  const begun = performance.now();
  return (text) => {
    const line = `${((performance.now() - begun) / 1_000).toFixed(1).padStart(8)} s  ${text}`;
    appendFileSync(join(folder, 'story.log'), `${line}\n`);
    print(line);
  };
}
