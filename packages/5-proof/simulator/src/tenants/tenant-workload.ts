import { equals } from '@flotilla/bytes';
import { type CommandOptions, FlotillaClient, type Tenants } from '@flotilla/client';
import { type ErrorCode, isFlotillaError } from '@flotilla/errors';
import { delay } from '@flotilla/runtime';
import type { Prng } from '@flotilla/runtime/virtual';
import type { TemporaryEngine } from '@flotilla/sqlite-engine/internal/temporary';
import { violated } from '../invariants/invariant.js';
import type { Observation } from '../observation/observation.js';
import type { Workload, WorkloadContext } from '../subjects/subject.js';
import { type JournalCode, type JournalEntry, REFUSED } from './journal-database.js';
import { type JournalCall, JournalHistory } from './journal-history.js';
import { areReplicasLevel, copiesOf } from './tenant-copies.js';
import type { TenantProcess } from './tenant-process.js';

/** What the workload needs of its subject. */
export interface TenantMembers {
  /** The latest process of each computer. */
  readonly processes: ReadonlyMap<string, TenantProcess>;
  readonly rowsOf: TemporaryEngine['rowsOf'];
}

type Caller = Tenants<JournalCode>;

interface Target {
  readonly key: string;
  readonly isLarge?: boolean;
  readonly isRemoved?: boolean;
}

const TARGETS: readonly Target[] = [
  { key: 'a' },
  { key: 'Grüße/b' },
  { key: 'large', isLarge: true },
  { key: 'removed', isRemoved: true },
  { key: 'large-removed', isLarge: true, isRemoved: true },
];
export const TENANT_KEYS: readonly string[] = /* @__PURE__ */ TARGETS.map(({ key }) => key);
/** It gets only queries, and commands that throw. */
const MISSING = 'missing';
/** A file has a second one from 512 KiB on, and a change is staged from 1 MiB on. */
const PAYLOAD_BYTES = { small: [0, 40, 40, 900, 6_000], large: [600_000, 1_100_000] };
const SMALL_SLOTS = 4;
/** The large payloads of a run. Each takes as much processor time as hundreds of small ones. */
const LARGE_PAYLOADS_MAX = 8;
/** Calls that one client has in flight. */
const LOOPS = 3;
/** In virtual ms. A call with real SQLite costs more than one of the store, so clients pause at least `pauseMin`. */
const TIMES = { timeouts: [300, 2_000, 10_000], probe: 60_000, retry: 100, pauseMin: 100, auditAfterMax: 30 };
/** No fault explains these. */
export const UNEXPECTED: readonly ErrorCode[] = ['Internal', 'InvalidArgument', 'InvalidConfig', 'LimitExceeded'];

/** Clients with short attempts, so that they often send a command again. */
export class TenantWorkload implements Workload {
  undecided = 0;
  readonly #context: WorkloadContext;
  readonly #members: TenantMembers;
  readonly #history = new JournalHistory();
  readonly #clients: FlotillaClient[] = [];
  readonly #loops: Promise<void>[] = [];
  readonly #largePayloadsMax: number;
  #largePayloads = 0;
  #isStopped = false;
  #hasDamagedDisk = false;
  #failure: Error | undefined;

  constructor(context: WorkloadContext, members: TenantMembers, largePayloadsMax: number = LARGE_PAYLOADS_MAX) {
    this.#largePayloadsMax = largePayloadsMax;
    this.#context = context;
    this.#members = members;
  }

  get operations(): number {
    return this.#history.count;
  }

  /** Mending would hide a file that the members themselves have spoiled, so that counts as a violation. */
  observe(observation: Observation): void {
    if (this.#failure !== undefined) throw this.#failure;
    if (observation.kind === 'node-started' || observation.kind === 'cluster-event')
      this.#hasDamagedDisk ||= [...this.#context.cluster.nodes.values()].some(({ disk }) => disk.isDamaged);
    if (observation.kind !== 'cluster-event' || this.#hasDamagedDisk) return;
    const { event, node } = observation;
    if (event.name === 'storage.renewed' || event.name === 'storage.damaged')
      violated('no-damage-by-a-crash', `no disk was damaged, and ${node} reports: ${event.damage}`);
  }

  async start(): Promise<void> {
    const { plan, prng } = this.#context;
    await this.#connect('prober', 2_000);
    for (let number = 1; number <= plan.clients; number++) {
      const own = prng.fork(`client ${number}`);
      const caller = await this.#connect(`client${number}`, own.pick([200, 1_000]));
      for (let loop = 1; loop <= LOOPS; loop++) {
        const running = this.#loop(caller, own.fork(loop));
        this.#loops.push(running.catch((error: unknown) => void (this.#failure ??= error as Error)));
      }
    }
  }

  async #connect(name: string, attemptTimeoutMs: number): Promise<Caller> {
    const { world, network, endpoints } = this.#context.cluster;
    const runtime = world.createRuntime();
    const transports = [network.transport(name, { runtime })];
    const connectTimeoutMs = TIMES.probe;
    const client = await FlotillaClient.connect({ endpoints, transports, runtime, connectTimeoutMs, attemptTimeoutMs });
    this.#clients.push(client);
    return client.machine<JournalCode>();
  }

  async #loop(caller: Caller, prng: Prng): Promise<void> {
    const { cluster, plan } = this.#context;
    const targets = TARGETS.slice(0, plan.keys === 1 ? 3 : undefined);
    while (!this.#isStopped) {
      await delay(cluster.director, prng.integer(1, 2 * LOOPS * Math.max(TIMES.pauseMin, plan.pauseMs)));
      const [target, options, draw] = [prng.pick(targets), { timeoutMs: prng.pick(TIMES.timeouts) }, prng.float()];
      const key = prng.chance(0.1) ? MISSING : target.key;
      if (draw < 0.35) await this.#append(caller, target, prng, options);
      else if (draw < 0.45) await this.#appendWithKey(caller, target, prng, options);
      else if (draw < 0.53) await this.#refuse(caller, key, prng, options);
      else if (draw < 0.6 && target.isRemoved === true) await this.#remove(caller, target.key);
      else if (draw < 0.8) await this.#read(caller, key, prng.pick(['ids', 'audit']), options);
      else await this.#readDuringAppend(caller, target, prng, options);
    }
  }

  /** Resolves to whether it was answered. */
  async #append(caller: Caller, target: Target, prng: Prng, options: CommandOptions): Promise<boolean> {
    const call = this.#history.begin(target.key, 'append');
    const entry = this.#drawEntry(call, target, prng);
    const outcome = await outcomeOf(caller.of(call.key, options).append(entry));
    if (outcome === 'definite') this.#history.failed(call);
    else if (outcome !== 'unknown') this.#history.listed(call, outcome);
    return Array.isArray(outcome);
  }

  /** Another client repeats the command, at once or after its end. Each answer must be the same. */
  async #appendWithKey(caller: Caller, target: Target, prng: Prng, given: CommandOptions): Promise<void> {
    const call = this.#history.begin(target.key, 'append');
    const [entry, options] = [this.#drawEntry(call, target, prng), { ...given, idempotencyKey: `append ${call.id}` }];
    const attempt = async (each: Caller): Promise<boolean> => {
      const outcome = await outcomeOf(each.of(call.key, options).append(entry));
      if (Array.isArray(outcome)) this.#history.listed(call, outcome);
      return outcome === 'definite';
    };
    const [first, other] = [attempt(caller), prng.pick(this.#clients).machine<JournalCode>()];
    if (prng.chance(0.5)) await first;
    if ((await Promise.all([first, attempt(other)])).every(Boolean)) this.#history.failed(call);
  }

  /** A command that throws has only read. */
  async #refuse(caller: Caller, key: string, prng: Prng, options: CommandOptions): Promise<void> {
    const call = this.#history.begin(key, 'read');
    const refusing = caller.of(key, options).refuse(this.#drawEntry(call, { key }, prng));
    const outcome = await outcomeOf(
      refusing.catch((error: unknown) => {
        if (error instanceof Error && error.name === REFUSED) return JSON.parse(error.message) as number[];
        throw error;
      }),
    );
    if (Array.isArray(outcome)) this.#history.listed(call, outcome);
  }

  /** Its timeout is long, since the checker must search for each removal whose outcome is unknown. */
  async #remove(caller: Caller, key: string): Promise<void> {
    const call = this.#history.begin(key, 'remove');
    const outcome = await outcomeOf(caller.remove(key, { timeoutMs: TIMES.probe }));
    if (outcome === 'definite') this.#history.failed(call);
    else if (outcome !== 'unknown') this.#history.removed(call, outcome);
  }

  /** Resolves to whether it was answered. */
  async #read(caller: Caller, key: string, query: 'ids' | 'audit', options: CommandOptions): Promise<boolean> {
    const call = this.#history.begin(key, options.consistency === 'stale' ? 'stale read' : 'read');
    const tenant = caller.of(key, options);
    const reading = query === 'audit' ? tenant.audit() : tenant.ids().then((ids) => ({ ids, contradictions: [] }));
    const outcome = await outcomeOf(reading);
    if (typeof outcome === 'string') return false;
    const [contradiction] = outcome.contradictions;
    if (contradiction !== undefined)
      violated('consistent-reads', `a ${call.kind} of ${key} found that ${contradiction}`);
    this.#history.listed(call, outcome.ids);
    return true;
  }

  /** The first reads leave the replicas with one table in their caches. The audits read the others as they change. */
  async #readDuringAppend(caller: Caller, target: Target, prng: Prng, given: CommandOptions): Promise<void> {
    const options = { ...given, consistency: 'stale' } as const;
    const thrice = (read: () => Promise<unknown>): Promise<unknown> => Promise.all([read(), read(), read()]);
    await thrice(() => this.#read(caller, target.key, 'ids', options));
    const audit = async (): Promise<void> => {
      await delay(this.#context.cluster.director, prng.integer(0, TIMES.auditAfterMax));
      await this.#read(caller, target.key, 'audit', options);
    };
    const writer = prng.pick(this.#clients).machine<JournalCode>();
    await Promise.all([this.#append(writer, target, prng, given), thrice(audit)]);
  }

  #drawEntry({ id }: JournalCall, { isLarge }: Target, prng: Prng): JournalEntry {
    const chance = this.#largePayloads === 0 ? 1 : 0.1;
    if (isLarge !== true || this.#largePayloads === this.#largePayloadsMax || !prng.chance(chance))
      return { id, slot: prng.integer(0, SMALL_SLOTS), bytes: prng.pick(PAYLOAD_BYTES.small) };
    this.#largePayloads++;
    return { id, slot: SMALL_SLOTS, bytes: prng.pick(PAYLOAD_BYTES.large) };
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
  }

  /** Each tenant must take a command, and answer a query. */
  async probe(): Promise<void> {
    const { cluster, prng } = this.#context;
    const prober = (this.#clients[0] as FlotillaClient).machine<JournalCode>();
    const options = { timeoutMs: TIMES.probe };
    for (const { key } of TARGETS) {
      while (!(await this.#append(prober, { key }, prng, options))) await delay(cluster.director, TIMES.retry);
      while (!(await this.#read(prober, key, 'audit', options))) await delay(cluster.director, TIMES.retry);
    }
  }

  async check(): Promise<void> {
    const { cluster } = this.#context;
    const processes = [...this.#members.processes].filter(([name]) => cluster.nodes.get(name)?.isUp === true);
    const isAtRest = (): boolean => processes.every(([, each]) => each.isAtRest) && areReplicasLevel(cluster);
    while (!isAtRest()) await delay(cluster.director, TIMES.retry);
    if (this.#failure !== undefined) throw this.#failure;
    this.undecided = this.#history.check();
    for (const key of [...TENANT_KEYS, MISSING]) this.#checkFiles(key);
  }

  #checkFiles(key: string): void {
    const [first, ...others] = copiesOf(this.#context.cluster, this.#members.processes, key);
    if (first === undefined) return violated('equal-copies', `no member has the group of ${key}`);
    for (const { name, files } of others) {
      if (!files.every((bytes, at) => equals(bytes, first.files[at] as Uint8Array)))
        violated('equal-copies', `the files of ${key} differ between ${first.name} and ${name}`);
    }
    const file = first.files[0] as Uint8Array;
    if ((file.length === 0) !== (key === MISSING))
      violated('equal-copies', `${key} has a file of ${file.length} bytes`);
    const finding = this.#members.rowsOf<{ integrity_check: string }>(file, 'PRAGMA integrity_check')[0]
      ?.integrity_check;
    if (finding !== 'ok') violated('sound-files', `PRAGMA integrity_check finds in ${key}: ${finding}`);
  }

  async close(): Promise<void> {
    await Promise.all(this.#clients.map((client) => client.close()));
  }
}

/** Resolves to the result of a call, or to what is known of it after an error that a fault explains. */
async function outcomeOf<T extends object | boolean>(call: Promise<T>): Promise<T | 'definite' | 'unknown'> {
  try {
    return await call;
  } catch (error) {
    if (isFlotillaError(error) && !UNEXPECTED.includes(error.code)) return error.outcome;
    return violated('tenants-answer', `a call has failed in a way that no fault explains: ${String(error)}`);
  }
}
