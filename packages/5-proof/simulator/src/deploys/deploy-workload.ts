import { type CommandOptions, FlotillaClient, type Tenants } from '@flotilla/client';
import { isFlotillaError } from '@flotilla/errors';
import { delay } from '@flotilla/runtime';
import { violated } from '../invariants/invariant.js';
import type { Workload, WorkloadContext } from '../subjects/subject.js';
import { groupOfTenant, settledFileOf } from '../tenants/tenant-copies.js';
import { type TenantMembers, UNEXPECTED } from '../tenants/tenant-workload.js';
import { drawReleases, type Feature, FIRST_RELEASE, type Release, type ReleaseCalls } from './releases.js';
import { Rollout } from './rollout.js';
import { checkEntries, checkRuns, schemaOf, type Select, type SentEntry } from './tenant-checks.js';

/** A member, or a client outside the cluster. */
interface Caller {
  readonly tenants: Tenants<ReleaseCalls>;
  /** It uses only what this release has. */
  readonly release: Release;
  readonly member?: string;
}

const BUSY = ['a', 'b', 'c', 'd'];
/** These get a call now and then, so they miss releases. Some are created only during a deploy. */
const RARE = Array.from({ length: 8 }, (_, at) => `rare${at}`);
/** It gets no call between the start and `migrateAll`. */
const IDLE = 'idle';
/** In virtual ms. */
const TIMES = { timeouts: [2_000, 10_000], probe: 60_000, retry: 100, pauseMax: 300 };

/** Members and a client make calls, each as its own release would, while an operator deploys. */
export class DeployWorkload implements Workload {
  readonly undecided: number = 0;
  operations = 0;
  readonly rollout: Rollout<Release>;
  readonly #context: WorkloadContext;
  readonly #members: TenantMembers;
  readonly #releases: readonly Release[];
  readonly #sent: SentEntry[] = [];
  #client: FlotillaClient | undefined;
  #rolling: Promise<void> | undefined;
  #isStopped = false;
  #failure: Error | undefined;

  /** @param releases What the operator deploys, in this order (default: every kind of change, shuffled) */
  constructor(context: WorkloadContext, members: TenantMembers, releases?: readonly Release[]) {
    this.#context = context;
    this.#members = members;
    this.#releases = releases ?? drawReleases(context.prng.fork('releases'));
    this.rollout = new Rollout(context.cluster, members.processes, FIRST_RELEASE);
  }

  observe(): void {
    if (this.#failure !== undefined) throw this.#failure;
  }

  async start(): Promise<void> {
    const { world, network, endpoints } = this.#context.cluster;
    const runtime = world.createRuntime();
    const transports = [network.transport('client1', { runtime })];
    this.#client = await FlotillaClient.connect({ endpoints, transports, runtime, connectTimeoutMs: TIMES.probe });
    await this.#addToEach([IDLE, ...BUSY, ...RARE.slice(0, 4)]);
    this.#watch((this.#rolling = this.rollout.run(this.#releases)));
    this.#watch(this.#keepCalling());
  }

  #watch(work: Promise<unknown>): void {
    work.catch((error: unknown) => void (this.#failure ??= error as Error));
  }

  /** A page is deployed after its servers. */
  get #outsider(): Caller {
    return { tenants: (this.#client as FlotillaClient).machine<ReleaseCalls>(), release: this.rollout.current };
  }

  /** It waits for no call, since those of a process that dies never end. Members call before they are ready, too. */
  async #keepCalling(): Promise<void> {
    const { cluster, prng } = this.#context;
    for (; !this.#isStopped; await delay(cluster.director, prng.integer(1, TIMES.pauseMax))) {
      const { name, runtime, state } = prng.pick([...cluster.nodes.values()]);
      const process = this.#members.processes.get(name);
      if (state !== 'running' || process === undefined || prng.chance(0.15)) this.#watch(this.#call(this.#outsider));
      else if (!(process.verdict instanceof Error)) {
        const release = this.#releases.find(({ code }) => code === process.code) ?? FIRST_RELEASE;
        const caller = { tenants: process.tenants<ReleaseCalls>(), release, member: name };
        runtime?.nextTurn(() => {
          if (!this.#isStopped) this.#watch(this.#call(caller));
        });
      }
    }
  }

  #call(caller: Caller): Promise<unknown> {
    const { prng } = this.#context;
    const [key, options] = [prng.pick(prng.chance(0.9) ? BUSY : RARE), { timeoutMs: prng.pick(TIMES.timeouts) }];
    if (prng.chance(0.3)) {
      const isStale = caller.member !== undefined && prng.chance(0.5);
      return this.#read(caller, key, isStale ? { ...options, consistency: 'stale' } : options);
    }
    const idempotency = prng.chance(0.2) && { idempotencyKey: `command ${this.#sent.length + 1}` };
    const features = caller.release.features.filter(() => prng.chance(0.5));
    const command = features.find((feature) => (feature === 'tag' || feature === 'draft') && prng.chance(0.6));
    const uses = command === undefined ? features.filter((each) => each === 'phone' || each === 'color') : [command];
    return this.#write(caller, key, uses, { ...options, ...idempotency });
  }

  /** Resolves to whether it was acknowledged. */
  async #write(caller: Caller, key: string, uses: readonly Feature[], options: CommandOptions): Promise<boolean> {
    const [id, tenant] = [this.#sent.length + 1, caller.tenants.of(key, options)];
    const entry = { id, ...(uses.includes('color') && { color: `color ${id}` }) };
    const phone = uses.includes('phone') ? `phone ${id}` : undefined;
    const sent: SentEntry = { ...entry, ...(phone !== undefined && { phone }), key, outcome: 'unknown' };
    this.#sent.push(sent);
    const command = uses.find((each) => each === 'tag' || each === 'draft');
    const outcome = await this.#outcomeOf(caller, key, { name: command ?? 'add', uses }, () =>
      command === undefined ? tenant.add(entry, phone) : tenant[command](id),
    );
    sent.outcome = typeof outcome === 'string' ? outcome : 'stored';
    return sent.outcome === 'stored';
  }

  /** It names the columns of the caller's release. */
  async #read(caller: Caller, key: string, options: CommandOptions): Promise<void> {
    const columns = ['id', ...caller.release.features.filter(changesAdd)];
    const sql = `SELECT name, (SELECT ${columns.map((name) => `count(${name})`).join(' + ')} FROM entries) FROM runs`;
    const outcome = await this.#outcomeOf(caller, key, { name: 'select', uses: [] }, () =>
      caller.tenants.of(key, options).select(sql),
    );
    if (typeof outcome === 'string') return;
    // A client's call needs the newest release, which may have taken a migration back.
    const needed = caller.member === undefined || caller.release.isBad ? FIRST_RELEASE : caller.release;
    const ran = outcome.result.map(({ name }) => name);
    checkRuns(key, ran, needed, this.rollout.history);
  }

  /** Resolves to the result of a call, or to what is known of it after an error that a fault or a deploy explains. */
  async #outcomeOf<T>(
    { member, release }: Caller,
    key: string,
    { name, uses }: { readonly name: string; readonly uses: readonly Feature[] },
    call: () => Promise<T>,
  ): Promise<{ readonly result: T } | 'definite' | 'unknown'> {
    const { history, current } = this.rollout;
    const isReady = this.#members.processes.get(member ?? '')?.verdict === 'accepted';
    const [oldest, hadReplica] = [history.indexOf(current), isReady && this.#hasReplica(member, key)];
    this.operations++;
    try {
      return { result: await call() };
    } catch (error) {
      const what = `a call of ${member ?? 'a client'} on ${key}, with the release "${release.name}" and [${uses.join()}]`;
      if (isFlotillaError(error, 'InvalidArgument')) {
        const running = history.slice(oldest);
        // Above three members, a function that changes beside a migration may be refused whatever its arguments are.
        const versionsOfAdd = new Set(running.map(({ features }) => features.filter(changesAdd).join()));
        // Members may have joined since the start.
        const { endpoints, nodes } = this.#context.cluster;
        const mayBeRefused = name === 'add' && versionsOfAdd.size > 1 && Math.max(endpoints.length, nodes.size) > 3;
        if (!mayBeRefused && running.every(({ features }) => uses.every((each) => features.includes(each))))
          violated('old-code-serves', `${what}, which all members can run, was refused: ${error.message}`);
        if (hadReplica && this.#hasReplica(member, key))
          violated('runs-on-its-release', `${what}, was refused though ${member} has a replica: ${error.message}`);
        return error.outcome;
      }
      // A cluster of one has no other member that could serve.
      const meetsBad = release.isBad || this.#context.cluster.endpoints.length === 1;
      if (isFlotillaError(error, 'InvalidConfig') && meetsBad) return error.outcome;
      if (isFlotillaError(error) && !UNEXPECTED.includes(error.code)) return error.outcome;
      return violated('tenants-answer', `${what}, has failed in a way that no fault explains: ${String(error)}`);
    }
  }

  /** Whether each replica of a tenant's group knows this member as a voter. With three members, that is the rule. */
  #hasReplica(member: string | undefined, key: string): boolean {
    const { cluster } = this.#context;
    const [id, group] = [cluster.nodes.get(member ?? '')?.running?.nodeId, groupOfTenant(cluster, key)];
    const statuses = [...cluster.nodes.values()].flatMap(
      ({ running }) => running?.groupStatuses().filter((status) => status.group === group) ?? [],
    );
    return id !== undefined && statuses.length > 0 && statuses.every(({ members }) => members.includes(id));
  }

  async #addToEach(keys: readonly string[]): Promise<void> {
    const add = async (key: string): Promise<void> => {
      while (!(await this.#write(this.#outsider, key, [], { timeoutMs: TIMES.probe })))
        await delay(this.#context.cluster.director, TIMES.retry);
    };
    await Promise.all(keys.map(add));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.rollout.pause();
    await delay(this.#context.cluster.director, Math.max(...TIMES.timeouts));
  }

  probe(): Promise<void> {
    return this.#addToEach(BUSY);
  }

  async check(): Promise<void> {
    this.rollout.finish();
    await this.#rolling;
    await this.#outsider.tenants.migrateAll({ timeoutMs: TIMES.probe });
    const schemas = new Map<string, string>();
    for (const [key, sent] of Map.groupBy(this.#sent, (each) => each.key)) {
      const file = await settledFileOf(this.#context.cluster, this.#members.processes, key);
      if (file.length === 0 && sent.every(({ outcome }) => outcome !== 'stored')) continue;
      const select: Select = (sql) => this.#members.rowsOf(file, sql);
      const ran = select<{ name: string }>('SELECT name FROM runs').map(({ name }) => name);
      checkRuns(key, ran, this.rollout.current, this.rollout.history);
      checkEntries(key, select, sent);
      schemas.set(schemaOf(select), key);
    }
    if (schemas.size > 1) violated('equal-schemas', [...schemas].map(([sql, key]) => `${key} has ${sql}`).join('\n'));
    this.observe();
  }

  async close(): Promise<void> {
    await this.#client?.close();
  }
}

/** These features add a column, and change the command `add`. */
function changesAdd(feature: Feature): boolean {
  return feature === 'phone' || feature === 'color';
}
