// A member with keys and perhaps a database, or a crowd of followers, as a child process of the benchmark.
import { connect, defineMachine, type FlotillaClient, type MemberOfMachines, replicate, type Tenants } from 'flotilla';
import { type DefinedDatabase, defineDatabase } from 'flotilla/sqlite';
import { type Load, runLoad } from '../figures/load.js';
import { answerCalls, cpuSeconds } from '../processes/remote.js';
import { SMALL } from '../sqlite/rows.js';
import * as code from './tenant-code.js';

/** The calls that the benchmark makes to this process. All go to one tenant. */
export interface DatabaseProcess {
  start(
    options: { listen: string; seeds: string[]; folder: string; numGroups: number },
    hasDatabase: boolean,
  ): Promise<void>;
  cpuSeconds(): number;
  /** Until `endLoad`. Puts go to keys at random. */
  load(kind: 'puts' | 'commands', callers: number): Promise<Load>;
  endLoad(): void;
  /** Resolves to the time at which the command was made, in ms since 1970. */
  insert(): Promise<number>;
  /** In one command. */
  fill(mib: number): Promise<void>;
  /** Resolves to whether the lock was lost before `endLoad`. */
  holdLock(ttlMs: number): Promise<boolean>;
  /** Moves the replicas of another member to the rest, and removes it. */
  remove(node: number): Promise<void>;
  nodeId(): number;
  /** Each follower has a connection of its own. Resolves once all have a result. */
  follow(seeds: string[], count: number, areDifferent: boolean): Promise<void>;
  /** The times at which results have come since the last call, in ms since 1970. */
  arrivals(): number[];
}

type Notes = DefinedDatabase<typeof code.commands, typeof code.queries>;

const PATIENT = { timeoutMs: 600_000 };
const KEYS = 10_000;
/** So many followers connect at a time. */
const CONNECTING = 50;

let member: MemberOfMachines<{ notes: Notes }>;
let client: FlotillaClient;
let loadEnd = Promise.withResolvers<void>();
const arrivals: number[] = [];
const now = (): number => performance.timeOrigin + performance.now();
const tenant = (): ReturnType<Tenants<Notes>['of']> => member.machine('notes').of('one', PATIENT);

answerCalls<DatabaseProcess>({
  async start(options, hasDatabase) {
    const notes = hasDatabase
      ? defineDatabase({ ...code, module: new URL('tenant-code.js', import.meta.url) })
      : defineMachine({ initial: () => ({}), commands: {} });
    // The member that is removed would report that.
    member = await replicate({ ...options, onFailed: () => undefined, machines: { notes: notes as Notes } });
    await member.ready();
    client = await member.client();
  },
  cpuSeconds,
  load(kind, callers) {
    const one = tenant();
    return runLoad(callers, loadEnd.promise, () =>
      kind === 'puts' ? client.put(`key ${Math.floor(Math.random() * KEYS)}`, SMALL, PATIENT) : one.insert(SMALL),
    );
  },
  endLoad() {
    loadEnd.resolve();
    loadEnd = Promise.withResolvers();
  },
  async insert() {
    const begun = now();
    await tenant().insert(SMALL);
    return begun;
  },
  fill: (mib) => tenant().fill(1_024 * mib),
  async holdLock(ttlMs) {
    const { promise: ended } = loadEnd;
    await using lock = await client.lock('report', { ttlMs });
    await ended;
    return lock.signal.aborted;
  },
  remove: (node) => client.admin.members.remove(node, PATIENT),
  nodeId: () => member.node.nodeId,
  async follow(seeds, count, areDifferent) {
    const add = async (at: number): Promise<void> => {
      const notes = (await connect(seeds)).machine<Notes>('notes');
      const results = notes.follow('one', { query: 'page', args: [areDifferent ? at : 0] })[Symbol.asyncIterator]();
      await results.next();
      void (async () => {
        while ((await results.next()).done !== true) arrivals.push(now());
      })();
    };
    for (let first = 0; first < count; first += CONNECTING)
      await Promise.all(Array.from({ length: Math.min(CONNECTING, count - first) }, (_, at) => add(first + at)));
  },
  arrivals: () => arrivals.splice(0),
});
