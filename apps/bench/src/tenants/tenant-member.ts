// A member with tenants, as a child process of the benchmark. It makes its own load.
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { vshardOfKey } from 'flotilla';
import { replicateSqlite, type TenantsMember } from 'flotilla/sqlite';
import { type Load, runLoad } from '../figures/load.js';
import { answerCalls, cpuSeconds } from '../processes/remote.js';
import { schemaWith, SMALL } from '../sqlite/rows.js';
import { commands, queries } from './tenant-code.js';

/** The calls that the benchmark makes to this process. Tenants are named by their numbers. */
export interface TenantProcess {
  start(options: {
    listen: string;
    seeds: string[];
    folder: string;
    numGroups: number;
    tables: number;
    hasThreads: boolean;
  }): Promise<void>;
  stop(): Promise<void>;
  usage(): { readonly cpuSeconds: number; readonly peakMiB: number; readonly terms: number };
  /** After a full collection. */
  memory(): { readonly heapUsed: number; readonly arrayBuffers: number };
  leads(tenant: number): Promise<boolean>;
  /** Of all tenants. */
  dataBytes(): Promise<number>;
  /** With `remind`, each gets a timer instead of a row. */
  create(from: number, to: number, callers: number, remind?: boolean): Promise<void>;
  fill(tenant: number, mib: number): Promise<void>;
  run(tenant: number, sql: string): Promise<void>;
  /** Inserts small rows into tenants at random, or reads their last, until `endLoad`. */
  load(from: number, to: number, callers: number, kind: 'command' | 'query'): Promise<Load>;
  endLoad(): void;
}

const PATIENT = { timeoutMs: 1_800_000 };
/** One command fills this much. */
const FILL = { mib: 16, rows: 16_384 };

let member: TenantsMember<typeof commands, typeof queries>;
let loadEnd = Promise.withResolvers<void>();
const tenant = (number: number): ReturnType<typeof member.of> => member.of(`t${number}`, PATIENT);

answerCalls<TenantProcess>({
  async start({ hasThreads, tables, ...options }) {
    const module = new URL('tenant-code.js', import.meta.url);
    const migrations = [schemaWith(tables)];
    member = await replicateSqlite({ ...options, migrations, commands, queries, ...(hasThreads && { module }) });
    await member.ready();
  },
  stop: () => member.stop(),
  usage() {
    const terms = member.node.status().groups.reduce((sum, { term }) => sum + term, 0);
    return { cpuSeconds: cpuSeconds(), peakMiB: process.resourceUsage().maxRSS / 1_024, terms };
  },
  memory() {
    setFlagsFromString('--expose-gc');
    runInNewContext('gc(); gc()');
    return process.memoryUsage();
  },
  async leads(number) {
    const group = (await member.client()).layout.vshards[vshardOfKey(`_machine/{t${number}}`)] ?? 0;
    return member.node.groupStatus(group).role === 'leader';
  },
  async dataBytes() {
    const answers = await (await member.client()).admin.statuses();
    const reports = answers.flatMap((answer) =>
      answer.reachable ? [answer.report['machines'] as { tenants: { bytes: number } }] : [],
    );
    return reports.reduce((sum, { tenants }) => sum + tenants.bytes, 0);
  },
  async create(from, to, callers, remind) {
    let next = from;
    const caller = async (): Promise<void> => {
      while (next < to) await (remind === true ? tenant(next++).remind() : tenant(next++).insert(SMALL));
    };
    await Promise.all(Array.from({ length: callers }, caller));
  },
  async fill(number, mib) {
    for (let done = 0; done < mib; done += FILL.mib) await tenant(number).fill(FILL.rows);
  },
  run: (number, sql) => tenant(number).run(sql),
  load(from, to, callers, kind) {
    loadEnd = Promise.withResolvers();
    const one = to === from + 1 ? tenant(from) : undefined;
    return runLoad(callers, loadEnd.promise, () => {
      const called = one ?? tenant(from + Math.floor(Math.random() * (to - from)));
      return kind === 'command' ? called.insert(SMALL) : called.last();
    });
  },
  endLoad: () => loadEnd.resolve(),
});
