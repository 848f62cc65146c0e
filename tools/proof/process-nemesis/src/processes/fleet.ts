import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { GroupReport, NodeReport } from '@flotilla/client';
import type { Prng } from '@flotilla/runtime/virtual';
import { Network } from '../network/network.js';
import { Disk, type DiskKind } from './disk.js';
import { freePorts } from './free-ports.js';
import { ServerProcess, type Settings } from './server-process.js';
import { until } from './until.js';

/** Options for `Fleet`. */
export interface FleetOptions {
  /** Parent folder of all data. */
  readonly folder: string;
  readonly program: string;
  readonly preload: string | undefined;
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

/** All places of a cluster, with their processes and the network between them. */
export class Fleet implements AsyncDisposable {
  readonly places: readonly ServerProcess[];
  readonly network: Network;
  /** What `settled` expects. Whoever changes the size of the cluster for good sets them. */
  members: number;
  groups: number;
  /** Number of voters per data group in a healthy cluster. */
  readonly replicas: number;

  private constructor(places: readonly ServerProcess[], network: Network, { members, groups }: FleetOptions) {
    this.places = places;
    this.network = network;
    this.members = members;
    this.groups = groups;
    this.replicas = Math.min(3, members);
  }

  /** Creates the places without starting any process. */
  static async layOut(options: FleetOptions): Promise<Fleet> {
    const count = options.members + options.spares;
    const ports = await freePorts(2 * count);
    const listenPorts = ports.slice(0, count);
    const network = await Network.start(listenPorts, options.random.fork('network'));
    const places: ServerProcess[] = [];
    for (const [place, listenPort] of listenPorts.entries()) {
      const folder = join(options.folder, `node-${place + 1}`);
      await mkdir(folder, { recursive: true });
      places.push(
        new ServerProcess({
          place,
          folder,
          disk: await Disk.make(join(folder, 'disk'), options.disk),
          program: options.program,
          preload: options.preload,
          listenPort,
          httpPort: ports[count + place] ?? 0,
          dials: network.dialsOf(place),
          settings: { numGroups: options.groups, ...options.settings },
        }),
      );
    }
    return new Fleet(places, network, options);
  }

  /** Starts the first members. */
  found(): void {
    const first = this.places.slice(0, this.members);
    for (const server of first) server.start(first.map((one) => one.listen));
  }

  at(place: number): ServerProcess {
    const server = this.places[place];
    if (server === undefined) throw new Error(`there is no place ${place}`);
    return server;
  }

  /** Servers with a process, including paused ones. */
  get running(): ServerProcess[] {
    return this.places.filter((server) => server.isRunning);
  }

  /** The addresses of the servers with a process, or of all if there is none. */
  get endpoints(): string[] {
    const { running } = this;
    return (running.length === 0 ? this.places : running).map((server) => server.listen);
  }

  /** The status reports of all processes that answer, by place. */
  async reports(): Promise<Map<number, NodeReport>> {
    const asked = this.running
      .filter((server) => !server.isPaused)
      .map(async (server) => [server.place, await server.report().catch(() => undefined)] as const);
    const reports = new Map<number, NodeReport>();
    for (const [place, report] of await Promise.all(asked)) if (report !== undefined) reports.set(place, report);
    return reports;
  }

  /** The place of the leader of a group, if known. */
  async leaderPlace(group: number): Promise<number | undefined> {
    return leaderOf(await this.reports(), group)?.place;
  }

  /**
   * Waits until all processes are ready, every group has a leader and its voters, and all committed entries are
   * applied.
   *
   * @throws an error that says what is missing
   */
  async settled(deadlineMs: number): Promise<Map<number, NodeReport>> {
    let reports = new Map<number, NodeReport>();
    try {
      return await until(
        'settling the cluster',
        async () => {
          reports = await this.reports();
          return this.#complaint(reports) === undefined && reports;
        },
        deadlineMs,
        () => this.places.some((server) => server.unexpectedEnds.length > 0),
      );
    } catch (error) {
      throw new Error(`${(error as Error).message}: ${this.#complaint(reports) ?? 'it has settled just now'}`, {
        cause: error,
      });
    }
  }

  #complaint(reports: ReadonlyMap<number, NodeReport>): string | undefined {
    const { running } = this;
    if (running.length !== this.members) return `${running.length} processes are running, expected ${this.members}`;
    if (reports.size !== running.length) return `${reports.size} of ${running.length} processes answer`;
    for (const [place, { lifecycle, lifecycleDetail }] of reports) {
      if (lifecycle !== 'ready') return `${this.at(place).name} is ${lifecycle} (${lifecycleDetail})`;
    }
    for (let group = 0; group <= this.groups; group++) {
      const leader = leaderOf(reports, group);
      if (leader === undefined) return `group ${group} has no leader`;
      const { voters, learners, commitIndex } = leader.view;
      const wanted = group === 0 ? Math.min(5, this.members) : this.replicas;
      // A fourth voter would not let group 0 survive more failures, so it may stay a learner.
      const waiting = wanted === 4 ? 1 : 0;
      if (voters.length + learners.length !== wanted || learners.length > waiting) {
        return `group ${group} has voters ${voters.join(' ')} and learners ${learners.join(' ')}`;
      }
      for (const voter of voters) {
        const view = [...reports.values()].find((one) => one.id === voter)?.groups.find((one) => one.group === group);
        if (view === undefined) return `no process is voter ${voter} of group ${group}`;
        if (view.stopped !== null) return `group ${group} stopped on node ${voter}: ${view.stopped}`;
        if (view.appliedIndex !== commitIndex) {
          return `node ${voter} has applied ${view.appliedIndex} of ${commitIndex} entries of group ${group}`;
        }
      }
    }
    return undefined;
  }

  /** Kills the remaining processes and unmounts the disks. */
  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.places.map(async (server) => await server.kill()));
    for (const server of this.places) server.disk.unmount();
    await this.network[Symbol.asyncDispose]();
  }
}

/** The leader of a group: the one with the highest term if several processes claim to be leader. */
export function leaderOf(
  reports: ReadonlyMap<number, NodeReport>,
  group: number,
): { readonly place: number; readonly view: GroupReport } | undefined {
  let found: { readonly place: number; readonly view: GroupReport } | undefined;
  for (const [place, report] of reports) {
    for (const view of report.groups) {
      if (view.group !== group || view.role !== 'leader') continue;
      if (found === undefined || view.term > found.view.term) found = { place, view };
    }
  }
  return found;
}
