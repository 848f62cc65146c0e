// A member with the guide's application, as a child process of the benchmark. It makes its own load.
import { replicate } from 'flotilla';
import { defineDatabase } from 'flotilla/sqlite';
import { runLoad } from '../figures/load.js';
import { answerCalls } from '../processes/remote.js';
import * as code from './team-code.js';

export interface TeamProcess {
  start(options: { listen: string; seeds: string[]; folder: string }): Promise<void>;
  create(tenants: readonly number[], meanKib: number): Promise<void>;
  /** Calls tenants at random. Resolves to the calls per second. */
  load(kind: 'command' | 'query', tenants: number, callers: number, ms: number): Promise<number>;
}

const CREATORS = 4;
const team = defineDatabase({ ...code, module: new URL('team-code.js', import.meta.url) });
const start = (options: Parameters<TeamProcess['start']>[0]) => replicate({ ...options, machines: { team } });
const random = (count: number): number => Math.floor(Math.random() * count);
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
});
