// A member with the guide's application, as a child process of the benchmark. It makes its own load.
import { replicate, vshardOfKey } from 'flotilla';
import { defineDatabase } from 'flotilla/sqlite';
import { runLoad } from '../figures/load.js';
import { answerCalls } from '../processes/remote.js';
import * as code from './team-code.js';

export interface GroupSettings {
  readonly numGroups?: number;
  readonly splitBytes?: number;
  readonly splitRequestsPerSecond?: number;
}

/** The calls of some tenants. */
export interface Waits {
  calls: number;
  failures: number;
  worstMs: number;
}

export interface TeamProcess {
  start(options: GroupSettings & { listen: string; seeds: string[]; folder: string }): Promise<void>;
  create(tenants: readonly number[], meanKib: number): Promise<void>;
  /** Calls tenants at random. Resolves to the calls per second. */
  load(kind: 'command' | 'query', tenants: number, callers: number, ms: number): Promise<number>;
  /** Sends commands and queries until `endWaits`. Each caller keeps to the tenants that leave, or to the others. */
  beginWaits(tenants: number, callers: number): void;
  endWaits(): Promise<Record<Half, Waits>>;
  /** Gives the upper half of the vShards of group 1 to a new group. */
  split(): Promise<void>;
}

type Half = 'leaving' | 'staying';

const CREATORS = 4;
/** Half of the 1,024 vShards. */
const FIRST_LEAVING = 512;
const team = defineDatabase({ ...code, module: new URL('team-code.js', import.meta.url) });
const start = (options: Parameters<TeamProcess['start']>[0]) => replicate({ ...options, machines: { team } });
const random = (count: number): number => Math.floor(Math.random() * count);
let endWaits: TeamProcess['endWaits'];
let member: Awaited<ReturnType<typeof start>>;

answerCalls<TeamProcess>({
  async start(options) {
    member = await start(options);
    await member.ready();
  },
  async create(tenants, meanKib) {
    const left = tenants.values();
    const creator = async (): Promise<void> => {
      for (const tenant of left)
        await member.machine('team').of(`t${tenant}`, { timeoutMs: 60_000 }).fill(code.kibOf(tenant, meanKib));
    };
    await Promise.all(Array.from({ length: CREATORS }, creator));
  },
  async load(kind, tenants, callers, ms) {
    const teams = member.machine('team');
    const { perSecond } = await runLoad(callers, new Promise((resolve) => setTimeout(resolve, ms)), () => {
      const [tenant, person] = [teams.of(`t${random(tenants)}`), 1 + random(code.PEOPLE)];
      return kind === 'command' ? tenant.add(person) : tenant.list(person);
    });
    return perSecond;
  },
  beginWaits(tenants, callers) {
    const keys = Array.from({ length: tenants }, (_, tenant) => `t${tenant}`);
    const halves = Map.groupBy(keys, (key): Half => (vshardOfKey(key) >= FIRST_LEAVING ? 'leaving' : 'staying'));
    const end = Promise.withResolvers<void>();
    const waitsOf = async (half: Half): Promise<Waits> => {
      const own = halves.get(half) ?? [];
      let failures = 0;
      const { requests, worst } = await runLoad(callers / 2, end.promise, (number) => {
        const [tenant, person] = [member.machine('team').of(own[random(own.length)]), 1 + random(code.PEOPLE)];
        return (number % 2 === 0 ? tenant.add(person) : tenant.list(person)).catch(() => failures++);
      });
      return { calls: requests, failures, worstMs: worst };
    };
    const [leaving, staying] = [waitsOf('leaving'), waitsOf('staying')];
    endWaits = async () => (end.resolve(), { leaving: await leaving, staying: await staying });
  },
  endWaits: () => endWaits(),
  async split() {
    await member.node.split(1, { vshards: Array.from({ length: FIRST_LEAVING }, (_, at) => FIRST_LEAVING + at) });
  },
});
