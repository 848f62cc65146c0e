import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePorts, type RuntimeName, until } from '@flotilla/fleet';
import type { Load } from '../figures/load.js';
import { Remote } from '../processes/remote.js';
import type { TenantProcess } from './tenant-member.js';

const PROGRAM = fileURLToPath(new URL('./tenants/tenant-member.js', import.meta.url));

type Member = Remote<TenantProcess>;

interface Settings {
  readonly numGroups: number;
  readonly tables: number;
  readonly runtime: RuntimeName;
}

/** Three members with tenants. */
export class TenantCluster implements AsyncDisposable {
  readonly members: Member[] = [];
  readonly #folder: string;
  readonly #seeds: string[];
  readonly #settings: Settings;
  #hasThreads = false;

  private constructor(folder: string, ports: readonly number[], settings: Settings) {
    this.#folder = folder;
    this.#seeds = ports.map((port) => `ws://127.0.0.1:${port}`);
    this.#settings = settings;
  }

  static async in(
    folder: string,
    numGroups: number,
    tables: number = 1,
    runtime: RuntimeName = 'node',
  ): Promise<TenantCluster> {
    return new TenantCluster(folder, await freePorts(3), { numGroups, tables, runtime });
  }

  /** Stops those that run, and starts all. */
  async restart(hasThreads: boolean): Promise<void> {
    this.#hasThreads = hasThreads;
    await Promise.all(this.members.map((member) => member.call('stop')));
    await Promise.all(this.#seeds.map((_, place) => this.start(place)));
  }

  /** Kills the one that runs in that place. */
  async start(place: number): Promise<void> {
    await this.members[place]?.kill();
    const { runtime, ...settings } = this.#settings;
    const member = (this.members[place] = Remote.start<TenantProcess>([PROGRAM], runtime));
    const where = { listen: this.#seeds[place] as string, seeds: this.#seeds, folder: join(this.#folder, `${place}`) };
    await member.call('start', { ...where, ...settings, hasThreads: this.#hasThreads });
  }

  /** Creates the tenants from `from` to before `to`. Each member creates a third, with so many callers. */
  async create(from: number, to: number, callers: number, remind = false): Promise<void> {
    const startOf = (third: number): number => from + Math.ceil((third * (to - from)) / 3);
    await Promise.all(
      this.members.map((member, at) => member.call('create', startOf(at), startOf(at + 1), callers, remind)),
    );
  }

  leaderOf(tenant: number): Promise<Member> {
    return until('a leader', async () => {
      const leads = await Promise.all(this.members.map((member) => member.call('leads', tenant)));
      return this.members[leads.indexOf(true)];
    });
  }

  /** A figure of each member. */
  usage(field: keyof ReturnType<TenantProcess['usage']>): Promise<number[]> {
    return Promise.all(this.members.map(async (member) => (await member.call('usage'))[field]));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.members.map((member) => member.kill()));
  }
}

/** Has members call the tenants from `from` to before `to`, until the promise that `meanwhile` returns ends. */
export async function loadOn(
  members: readonly Member[],
  { from, to, callers }: Readonly<Record<'from' | 'to' | 'callers', number>>,
  meanwhile: () => Promise<unknown>,
  kind: 'command' | 'query' = 'command',
): Promise<Pick<Load, 'perSecond' | 'worst'>> {
  const loads = Promise.all(
    members.map((member) => member.call('load', from, to, Math.ceil(callers / members.length), kind)),
  );
  await meanwhile();
  await Promise.all(members.map((member) => member.call('endLoad')));
  const ended = await loads;
  return {
    perSecond: sum(ended.map(({ perSecond }) => perSecond)),
    worst: Math.max(...ended.map(({ worst }) => worst)),
  };
}

export function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, each) => total + each, 0);
}
