import { type CommandOptions, FlotillaClient, type Tenants } from '@flotilla/client';
import { isFlotillaError } from '@flotilla/errors';
import { lineageOf, type RoutingTable } from '@flotilla/routing/internal';
import { delay, type Runtime } from '@flotilla/runtime';
import { vshardOfTenant } from '@flotilla/tenants/internal';
import { InvariantViolation, violated } from '../invariants/invariant.js';
import type { Workload, WorkloadContext } from '../subjects/subject.js';
import { groupOfTenant, settledFileOf } from '../tenants/tenant-copies.js';
import { type TenantMembers, UNEXPECTED } from '../tenants/tenant-workload.js';
import type { SimulatedNode } from '../world/simulated-node.js';
import { type CanaryCalls, destructiveRelease, FUNCTION_KINDS, type FunctionKind, STABLE } from './canary-releases.js';
import type { Release } from './releases.js';
import { Rollout } from './rollout.js';
import { checkEntries, type Select, type SentEntry } from './tenant-checks.js';

/** In virtual ms. A member may run a withdrawn release for the time of `grace`. */
const TIMES = { timeouts: [2_000, 10_000], patient: 60_000, poll: 200, pauseMax: 200, watch: 3_000, grace: 5_000 };

/** An operator holds a destructive release to one group, gives it to one member after another, and withdraws it. */
export class CanaryWorkload implements Workload {
  readonly undecided: number = 0;
  operations = 0;
  readonly rollout: Rollout<Release>;
  readonly #context: WorkloadContext;
  readonly #members: TenantMembers;
  readonly #runtime: Runtime;
  readonly #sent: SentEntry[] = [];
  /** The tenants that get calls. */
  readonly #keys: string[] = [];
  /** The tenants that may meet the destructive release. */
  readonly #canaries = new Set<string>();
  readonly #met = new Set<FunctionKind>();
  #client: FlotillaClient | undefined;
  /** The computer that has been given the destructive release. */
  #holder: SimulatedNode | undefined;
  #isWithdrawn = false;
  #operating: Promise<void> | undefined;
  #isPaused = false;
  #failure: Error | undefined;

  constructor(context: WorkloadContext, members: TenantMembers) {
    this.#context = context;
    this.#members = members;
    this.#runtime = context.cluster.world.createRuntime();
    this.rollout = new Rollout(context.cluster, members.processes, STABLE);
  }

  observe(): void {
    if (this.#failure !== undefined) throw this.#failure;
  }

  async start(): Promise<void> {
    const [{ network, endpoints }, runtime] = [this.#context.cluster, this.#runtime];
    const transports = [network.transport('operator', { runtime })];
    this.#client = await FlotillaClient.connect({ endpoints, transports, runtime, connectTimeoutMs: TIMES.patient });
    await this.#addTenants('early');
    this.#watch(this.#keepCalling());
    // A cluster of one has no other member that could serve the stable release.
    if (endpoints.length > 1) this.#watch((this.#operating = this.#operate()));
  }

  #watch(work: Promise<unknown>): void {
    work.catch((error: unknown) => void (this.#failure ??= error as Error));
  }

  get #tenants(): Tenants<CanaryCalls> {
    return (this.#client as FlotillaClient).machine<CanaryCalls>();
  }

  async #operate(): Promise<void> {
    const [{ releases }, { cluster, prng }] = [this.#client as FlotillaClient, this.#context];
    await this.#hold();
    const anyMember = (): SimulatedNode => prng.pick([...cluster.nodes.values()]);
    let id = await this.#deployTo(anyMember());
    // This restarts the first member, or moves the release to a member with a replica of the canary's group.
    do id = (await this.#deployTo(this.#replicaOfCanary() ?? anyMember())) ?? id;
    while (id === undefined || this.#met.size < FUNCTION_KINDS.length);
    await this.#repeat((options) => this.#tenants.migrateAll(options));
    await this.#repeat((options) => releases.withdraw(id, options));
    await delay(this.#runtime, TIMES.grace);
    this.#isWithdrawn = true;
    this.#note('withdrawn');
    await this.#addTenants('late');
    await this.#deployTo(this.#replicaOfCanary() ?? anyMember());
    await this.#addTenants('last');
  }

  /** A sole group cannot be held, so then only the withdrawal protects its tenants. */
  async #hold(): Promise<void> {
    const { releases, layout } = this.#client as FlotillaClient;
    let { groups }: { readonly groups: readonly number[] } = layout;
    if (groups.length > 1) {
      ({ groups } = await this.#repeat((options) => releases.hold({ groups: 1 }, options)));
      this.#note('held');
    }
    // A split may have made the held group since the first tenants came.
    const routing = await this.#routingWith(groups);
    await this.#addTenants('held', routing);
    for (const key of this.#keys)
      if (lineageOf(routing, groupIn(routing, key)).some((group) => groups.includes(group))) this.#canaries.add(key);
  }

  /** Waits for a member that routes to all of these groups. */
  async #routingWith(groups: readonly number[]): Promise<RoutingTable> {
    for (; ; await delay(this.#runtime, TIMES.poll)) {
      const routing = this.#context.cluster.readyNode()?.routing();
      if (routing !== undefined && groups.every((group) => routing.vshards.includes(group))) return routing;
    }
  }

  #note(state: string): void {
    this.#context.cluster.story.note(`operator: the destructive release is ${state}`);
    this.#context.cluster.injected(`canary: ${state}`);
  }

  /** A computer with a replica of a tenant of the canary, and if possible the one that has the release already. */
  #replicaOfCanary(): SimulatedNode | undefined {
    const { cluster } = this.#context;
    const groups = Array.from(this.#canaries, (key) => groupOfTenant(cluster, key));
    const replicas = [...cluster.nodes.values()].filter(({ running }) =>
      running?.groupStatuses().some(({ group }) => groups.includes(group)),
    );
    return replicas.find((node) => node === this.#holder) ?? replicas[0];
  }

  /** Restarts a computer with the destructive release, which no other one keeps. Resolves to the release's id. */
  async #deployTo(node: SimulatedNode): Promise<string | undefined> {
    if (this.#holder !== undefined && this.#holder !== node) await this.rollout.give(this.#holder, STABLE);
    this.#holder = node;
    const release = destructiveRelease((key, kind) => this.#witness(key, kind));
    await this.rollout.give(node, release);
    const process = this.#members.processes.get(node.name);
    await delay(this.#runtime, TIMES.watch);
    return process?.code === release.code ? process.releaseId : undefined;
  }

  /** It runs within the application's code, which would catch an error. */
  #witness(key: string, kind: FunctionKind): void {
    const what = `${this.#holder?.name} has run a ${kind} of the destructive release for ${key}`;
    if (this.#isWithdrawn) this.#failure ??= new InvariantViolation('withdrawn-release-stops', what);
    else if (!this.#canaries.has(key)) this.#failure ??= new InvariantViolation('only-the-canary', what);
    else this.#met.add(kind);
  }

  /** Adds one tenant to each group, and waits until all tenants have answered. */
  async #addTenants(prefix: string, known?: RoutingTable): Promise<void> {
    const routing = known ?? (await this.#routingWith([]));
    const lacking = new Set(routing.vshards);
    for (let at = 0; lacking.size > 0; at++)
      if (lacking.delete(groupIn(routing, prefix + at))) this.#keys.push(prefix + at);
    await Promise.all(this.#keys.map((key) => this.#repeat((options) => this.#add(this.#tenants, key, options))));
  }

  /** Makes a request of the operator until it succeeds, but not while the simulator waits for rest. */
  async #repeat<T>(request: (options: { readonly timeoutMs: number }) => Promise<T>): Promise<T> {
    for (; ; await delay(this.#runtime, TIMES.poll)) {
      try {
        if (!this.#isPaused) return await request({ timeoutMs: Math.max(...TIMES.timeouts) });
      } catch (error) {
        if (!isFlotillaError(error) || UNEXPECTED.includes(error.code)) throw error;
      }
    }
  }

  /** It waits for no call, since those of a process that dies never end. The held member makes calls too. */
  async #keepCalling(): Promise<void> {
    const { cluster, prng } = this.#context;
    for (; !this.#isPaused; await delay(this.#runtime, prng.integer(1, TIMES.pauseMax))) {
      const { name, runtime, state } = prng.pick([...cluster.nodes.values()]);
      const process = this.#members.processes.get(name);
      if (state !== 'running' || process === undefined || prng.chance(0.3))
        this.#watch(this.#call(this.#tenants, true));
      else {
        const [tenants, isStable] = [process.tenants<CanaryCalls>(), process.code === STABLE.code];
        runtime?.nextTurn(() => {
          if (!this.#isPaused) this.#watch(this.#call(tenants, isStable));
        });
      }
    }
  }

  /** @param isStable False for the program of the destructive release, whose calls may be refused */
  async #call(tenants: Tenants<CanaryCalls>, isStable: boolean): Promise<void> {
    const { prng } = this.#context;
    const [key, options] = [prng.pick(this.#keys), { timeoutMs: prng.pick(TIMES.timeouts) }];
    this.operations++;
    try {
      if (prng.chance(0.6)) await this.#add(tenants, key, options);
      else await tenants.of(key, { ...options, consistency: prng.pick(['stale', 'linearizable'] as const) }).count(key);
    } catch (error) {
      if (!isFlotillaError(error) || (isStable ? UNEXPECTED.includes(error.code) : error.code === 'Internal'))
        violated('tenants-answer', `a call on ${key} has failed in a way that no fault explains: ${String(error)}`);
    }
  }

  async #add(tenants: Tenants<CanaryCalls>, key: string, options: CommandOptions): Promise<void> {
    const id = this.#sent.length + 1;
    const sent: SentEntry = { id, key, phone: `phone ${id}`, outcome: 'unknown' };
    this.#sent.push(sent);
    try {
      await tenants.of(key, options).add(key, id, `phone ${id}`);
      sent.outcome = 'stored';
    } catch (error) {
      if (isFlotillaError(error)) sent.outcome = error.outcome;
      throw error;
    }
  }

  async stop(): Promise<void> {
    this.#isPaused = true;
    this.rollout.pause();
    await delay(this.#runtime, Math.max(...TIMES.timeouts));
  }

  async probe(): Promise<void> {
    await Promise.all(this.#keys.map((key) => this.#add(this.#tenants, key, { timeoutMs: TIMES.patient })));
  }

  /** The operator finishes what the faults have left undone. */
  async check(): Promise<void> {
    this.#isPaused = false;
    this.rollout.finish();
    this.#watch(this.#keepCalling());
    await this.#operating;
    await this.stop();
    await this.#tenants.migrateAll({ timeoutMs: TIMES.patient });
    const erased: string[] = [];
    for (const [key, sent] of Map.groupBy(this.#sent, (each) => each.key)) {
      const file = await settledFileOf(this.#context.cluster, this.#members.processes, key);
      const select: Select = (sql) => this.#members.rowsOf(file, sql);
      if (select('SELECT name FROM runs').length > 0) erased.push(key);
      else checkEntries(key, select, sent);
    }
    const victim = erased.find((key) => !this.#canaries.has(key));
    if (victim !== undefined) violated('only-the-canary', `${victim} has run the destructive migration`);
    if (this.#isWithdrawn && erased.length === 0)
      violated('canary-meets-release', 'no tenant has run the destructive migration');
    this.observe();
  }

  async close(): Promise<void> {
    await this.#client?.close();
  }
}

function groupIn({ vshards }: RoutingTable, key: string): number {
  return vshards[vshardOfTenant(key)] as number;
}
