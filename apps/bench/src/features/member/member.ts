// A member of any build, as a child process of the benchmark. It makes the calls of the interface `member`.
import type { BytesMember } from 'flotilla';
import { answerCalls, cpuSeconds } from '../../processes/remote.js';
import { CALLERS, PATIENT } from '../amounts.js';
import { type Library, libraryIn } from '../library.js';
import { startProfile, type StopProfile } from '../profile.js';
import { drain, repeat } from '../repeat.js';
import { commands, migrationsOf, queries } from './database-code.js';
import { DiskCounters } from './disk-counters.js';
import { list, order, tables } from './typed-code.js';

export interface Settings {
  /** Typed machines and databases, which also store keys; or an engine on disk. */
  readonly runs: 'application' | 'engine';
  readonly numGroups?: number;
}

interface Place {
  readonly listen: string;
  readonly seeds: string[];
  readonly http: string;
  readonly folder: string;
}

/** `team` has 20 migrations, and `aged` has 200. `moving` gets one more with each deploy. */
export type DatabaseName = 'team' | 'aged' | 'moving';

/** The methods that resolve to a number resolve to the units that they have done. */
export interface MemberProcess {
  start(clone: string, settings: Settings, place: Place, deploys: number): Promise<void>;
  stop(): Promise<void>;
  cpuSeconds(): number;
  startProfile(path: string): Promise<void>;
  stopProfile(): Promise<void>;
  addItems(key: string, calls: number): Promise<number>;
  createTenants(database: DatabaseName, prefix: string, count: number): Promise<number>;
  readRows(key: string, rows: number, calls: number): Promise<number>;
  copyOut(key: string, path: string): Promise<void>;
  copyIn(key: string, path: string): Promise<void>;
  migrateAll(): Promise<void>;
  /** Gives the upper half of the vShards of group 1 to a new group. */
  split(): Promise<void>;
  /** Goes round the first `counters` counters of the engine. */
  useCounters(use: CounterUse, counters: number, calls: number): Promise<number>;
  listCounters(): Promise<number>;
}

export type CounterUse = 'call' | 'call with an idempotency key' | 'query';

const CREATORS = 12;
/** Half of the 1,024 vShards. */
const FIRST_LEAVING = 512;
/** Neither an election on a busy computer nor a split that nobody has asked for shall fall into a row. */
const STEADY = { electionTimeoutMs: 1_000, splitBytes: 0, splitRequestsPerSecond: 0 };

function startApplication(library: Library, options: Place, deploys: number) {
  const { defineDatabase, defineMachine, replicate } = library;
  const module = new URL('database-code.js', import.meta.url);
  const database = (count: number) => defineDatabase({ migrations: migrationsOf(count), commands, queries, module });
  const typed = { list: defineMachine(list), tables: defineMachine(tables), order: defineMachine(order) };
  const machines = { ...typed, team: database(20), aged: database(200), moving: database(20 + deploys) };
  return replicate({ ...options, httpApi: 'local', machines });
}

let application: Awaited<ReturnType<typeof startApplication>>;
let engine: BytesMember;
let member: typeof application | typeof engine;
let stopProfile: StopProfile | undefined;

function useCounter(use: CounterUse, name: string): Promise<unknown> {
  const bytes = Buffer.from(name);
  if (use === 'query') return engine.query(name, bytes);
  return engine.call(name, bytes, use === 'call' ? {} : { idempotencyKey: crypto.randomUUID() });
}

answerCalls<MemberProcess>({
  async start(clone, { runs, ...groups }, place, deploys) {
    const library = await libraryIn(clone);
    const options = { ...STEADY, ...groups, ...place };
    if (runs === 'engine') member = engine = await library.replicate({ ...options, machine: () => new DiskCounters() });
    else member = application = await startApplication(library, options, deploys);
    await member.ready(PATIENT);
  },
  stop: () => member.stop(),
  cpuSeconds,
  async startProfile(path) {
    stopProfile = await startProfile(path);
  },
  stopProfile: async () => await stopProfile?.(),
  addItems: (key, calls) => repeat(calls, () => application.machine('list').of(key).add()),
  createTenants: (database, prefix, count) =>
    repeat(count, (number) => application.machine(database).of(`${prefix}-${number}`, PATIENT).add(), CREATORS),
  readRows: async (key, rows, calls) =>
    rows * (await repeat(calls, () => application.machine('team').of(key).last(rows))),
  async copyOut(key, path) {
    await application.machine('team').copyTo(path, { key });
  },
  async copyIn(key, path) {
    await application.machine('team').copyFrom(path, { key });
  },
  async migrateAll() {
    await application.machine('moving').migrateAll();
  },
  async split() {
    await member.node.split(1, { vshards: Array.from({ length: FIRST_LEAVING }, (_, at) => FIRST_LEAVING + at) });
  },
  useCounters: (use, counters, calls) => repeat(calls, (number) => useCounter(use, `c${number % counters}`), CALLERS),
  listCounters: () => drain(engine.queryAll(new Uint8Array())),
});
