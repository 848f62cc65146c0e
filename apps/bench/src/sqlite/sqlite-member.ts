// A member of a replicated SQLite database, as a child process of the benchmark. It makes its own load.
import { setTimeout as delay } from 'node:timers/promises';
import { type Database, replicateSqlite, type SqliteMember } from 'flotilla/sqlite';
import { type Load, runLoad } from '../figures/load.js';
import { answerCalls } from '../processes/remote.js';
import { INSERT, LARGE, SCHEMA, SMALL } from './rows.js';

/** The calls that the benchmark makes to this process. */
export interface SqliteProcess {
  start(options: { id: number; members: Record<number, string>; folder: string; join: boolean }): Promise<void>;
  /** Resolves when this member answers queries. */
  ready(): Promise<void>;
  stop(): Promise<void>;
  status(): { readonly term: number; readonly isLeader: boolean; readonly peakMiB: number };
  /** Inserts large rows. Resolves to the bytes that this process wrote to its disk for each. */
  fill(mib: number, callers: number): Promise<number>;
  load(callers: number, seconds: number): Promise<Load>;
  /** Inserts small rows until the new member votes. */
  replace(oldId: number, newId: number, address: string, callers: number): Promise<Load>;
}

/** The unit of `fsWrite` on Linux. */
const BLOCK_BYTES = 512;
const PATIENT = { timeoutMs: 600_000 };

const commands = { insert: (db: Database, value: Uint8Array) => void db.prepare(INSERT).run(value) };
let member: SqliteMember<typeof commands, Record<never, never>>;
let insert: (value: Uint8Array) => Promise<unknown>;

const writtenBytes = (): number => process.resourceUsage().fsWrite * BLOCK_BYTES;

answerCalls<SqliteProcess>({
  async start(options) {
    member = await replicateSqlite({ ...options, migrations: [SCHEMA], commands });
    ({ insert } = member.with(PATIENT).commands);
  },
  ready: () => member.ready(PATIENT),
  stop: () => member.stop(),
  status() {
    const { term, role } = member.node.status();
    return { term, isLeader: role === 'leader', peakMiB: process.resourceUsage().maxRSS / 1_024 };
  },
  async fill(mib, callers) {
    const rows = Math.ceil((mib * 1_048_576) / LARGE.length);
    const before = writtenBytes();
    let left = rows;
    const caller = async (): Promise<void> => {
      while (left-- > 0) await insert(LARGE);
    };
    await Promise.all(Array.from({ length: callers }, caller));
    return (writtenBytes() - before) / rows;
  },
  load: (callers, seconds) => runLoad(callers, delay(1_000 * seconds), () => insert(SMALL)),
  replace: (oldId, newId, address, callers) =>
    runLoad(callers, member.node.replaceMember(oldId, newId, address, PATIENT), () => insert(SMALL)),
});
